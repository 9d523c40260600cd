// The pool as one libvirt host: a Unix socket that speaks libvirt's RPC protocol, and passes each
// call to the right host. It decides nothing: the Broker says where and when. Source: design.md
// §12.
#pragma once

#include "drivers/gateway/call.h"
#include "drivers/gateway/listener.h"

namespace drivers::gateway {

class Gateway {
 public:
  /// `pki_path` is as in LibvirtSettings.
  Gateway(reactor::Loop& loop, actors::ports::Broker& broker, std::string pki_path)
      : shared_{loop, broker, std::move(pki_path)} {}
  ~Gateway();
  Gateway(Gateway&&) = delete;

  /// Opens the socket for one role. Errors: refused (see os::bind_socket()).
  reactor::Result<reactor::Unit> open(ClientRole role, const std::string& path,
                                      const std::string& group);
  /// Makes the folder for the sockets of the VMs' screens. Errors: refused.
  reactor::Result<reactor::Unit> open_screens(const std::string& folder, const std::string& group) {
    return shared_.screens.open(folder, group);
  }
  /// Keeps the calls that hosts have missed in this folder.
  void open_backlog(os::DiskQueue& disk, const std::string& folder) {
    shared_.backlog.open(disk, folder);
  }
  /// Takes a connection over.
  void add_client(ClientRole role, int fd);
  /// Does all the work. Call it at the end of each turn of the loop.
  void poll();

 private:
  struct Session {
    Session(Shared& shared, ClientRole role, int fd) : peer(shared, role, fd) {}
    void poll();
    void take(Message message);
    /// False: the client has too many open calls.
    bool make_room();

    Peer peer;
    Events events{peer};
    std::map<std::uint32_t, Call> calls;  ///< by the client's serial
  };

  Shared shared_;
  std::map<std::string, Listener> listeners_;  ///< by path
  std::list<Session> sessions_;
};

}  // namespace drivers::gateway
