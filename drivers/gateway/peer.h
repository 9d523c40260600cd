// One client of the socket, with its links to the hosts. Moves messages, and knows no procedures.
#pragma once

#include <list>
#include <set>

#include "drivers/gateway/backlog.h"
#include "drivers/gateway/directory.h"
#include "drivers/gateway/link.h"
#include "drivers/gateway/screens.h"

namespace drivers::gateway {

/// The memory for the large messages that all clients are sending. A client whose message finds no
/// room is not read until another message is complete. Ordinary calls are small, and never wait.
inline constexpr std::size_t kLargeMessagesBytes = 32 << 20;

/// The socket by which a client has come says what it may do.
enum class ClientRole {
  admin,
  monitor  ///< only reads, and wakes no host
};

/// What all clients share.
struct Shared {
  reactor::Loop& loop;
  actors::ports::Broker& broker;
  std::string pki_path;
  Directory directory{broker};
  Screens screens{loop, broker, pki_path};
  Backlog backlog{loop, broker, pki_path};
  /// A host sees the volumes of another one only after a refresh of its storage pools.
  std::int64_t volume_changes = 1;
  struct Refresh {
    std::int64_t volume_changes = 0;  ///< that the host has seen
    reactor::Instant at{};
  };
  /// The last one of each host and storage pool. The empty name stands for all its pools.
  std::map<HostId, std::map<std::string, Refresh>> refreshes{};
  struct Volume {
    HostId host;
    std::string path;
    std::vector<HostId> users{};  ///< the hosts of the VMs that named it then
  };
  std::map<std::string, Volume>
      volumes{};  ///< where a client last found or made it; by path, and by POOL/NAME
  /// The last answers about hosts, networks and storage, by call. They serve while all hosts sleep.
  std::map<std::string, Message> last_answers{};
  /// Until then, a host is asked for statistics without waiting for its busy VMs.
  std::map<HostId, reactor::Instant> has_stuck_vm_until{};
  std::size_t reserved_bytes = 0;  ///< of kLargeMessagesBytes
};

class Peer {
 public:
  /// Takes the connection over.
  Peer(Shared& shared, ClientRole role, int fd);
  ~Peer() { release(); }
  Peer(Peer&&) = delete;

  Shared& shared() const { return shared_; }
  const std::string& who() const { return who_; }
  ClientRole role() const { return role_; }
  /// True for a monitor, and for an admin who has asked for that. The links are then read-only,
  /// too, so the hosts refuse all that libvirt's own read-only socket refuses.
  bool is_read_only() const { return is_read_only_; }
  void make_read_only() { is_read_only_ = true; }
  /// True if the client is built on libvirt's own library, as all viewers are. Terraform is not.
  bool uses_libvirt_library = false;
  struct Original {
    HostId host;
    std::string folder;  ///< with a slash at its end
    reactor::Instant found_at;
  };
  /// Where it has last found a volume of some VM; by the volume's folder, and by "POOL/".
  std::map<std::string, Original> originals;
  struct Meant {
    HostId host;
    bool is_new = false;  ///< it has made the volume; otherwise, only VMs of that host named it
    reactor::Instant at;
  };
  /// The volumes of which it is clear which host's it has in mind; by path.
  std::map<std::string, Meant> meant;

  /// True if the client has left, breaks the protocol, or has read nothing for two minutes. Also if
  /// it has sent no more of a large message for that long.
  bool is_gone() const { return !channel_; }
  /// None: nothing has come, or one side must first read what it was sent.
  std::optional<Message> next();
  void send(Message message);
  /// False: not sent, because earlier messages are still on their way.
  bool send_with_fd(const Message& message, int fd);

  /// Connects if necessary. The link stays while an Exchange uses it.
  Link& link_to(const HostId& host);
  std::list<Link>& links() { return links_; }
  /// The host for calls that any host can answer. It changes only when it must. None: all sleep.
  std::optional<HostId> any_host();
  /// Call this after each round. It drops the links to hosts that are gone, and slows a fast side.
  void settle();

 private:
  bool is_congested() const;
  void received(std::string_view bytes);
  void reserve();
  void release();
  bool has_room() const;
  void set_reading(bool on);

  Shared& shared_;
  ClientRole role_;
  bool is_read_only_ = role_ == ClientRole::monitor;
  int fd_;
  std::string who_;
  std::optional<net::Channel> channel_;
  Framer framer_;
  bool drained_ = true, reading_ = true;
  reactor::Instant flowed_at_;      ///< when no side was congested
  reactor::Instant heard_at_;       ///< when bytes last came, or we did not read
  std::size_t reserved_bytes_ = 0;  ///< for the next message, if it is large
  std::list<Link> links_;
  std::optional<HostId> any_host_;
};

}  // namespace drivers::gateway
