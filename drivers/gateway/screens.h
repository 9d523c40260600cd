// Gives each screen a Unix socket on this machine, and relays its viewers to the VM's host.
//
// A host's address and port cannot name a VM: clients apply them to the machine of the pool's
// socket, and keep them over a migration. The name of a socket has the VM's UUID instead, and the
// port is looked up for each viewer. Source: design.md §12.
#pragma once

#include <list>

#include "drivers/gateway/listener.h"
#include "drivers/gateway/screen_port.h"
#include "reactor/thread_pool.h"

namespace drivers::gateway {

class Screens {
 public:
  Screens(reactor::Loop& loop, const actors::ports::Broker& broker, std::string pki_path);
  ~Screens();
  Screens(Screens&&) = delete;

  /// Makes the folder for the sockets, which are for our user and this group. Errors: refused.
  reactor::Result<reactor::Unit> open(std::string folder, std::string group);
  /// Returns the path of the screen's socket, when it takes viewers. Empty: it cannot be made, and
  /// the log says why. The socket stays while the VM runs.
  reactor::Task<std::string> offer(ScreenId id);
  /// Call this at the end of each turn of the loop.
  void poll();

 private:
  struct Offer {
    bool is_done = false;  ///< the thread has made the socket, or has failed
    std::optional<Listener> listener;
  };

  /// One connection of a viewer. SPICE makes about ten.
  class Relay {
   public:
    /// Takes the viewer's connection over.
    Relay(Screens& screens, ScreenId id, int fd) : screens_(screens), id_(id), accepted_(fd) {}
    Relay(Relay&&) = delete;
    /// True: it has ended.
    bool poll() { return task_.poll(); }

   private:
    using End = std::optional<net::Channel>;  ///< none: it is closed

    reactor::Task<reactor::Unit> run();
    void connect(End& from, End& to, const reactor::Fd& fd);

    Screens& screens_;
    ScreenId id_;
    reactor::Fd accepted_;  ///< of the viewer; it is read only when the screen is connected
    End viewer_, screen_;
    reactor::Task<reactor::Unit> task_ = run();
  };

  std::string path_of(const ScreenId& id) const;
  void make_socket(const ScreenId& id);
  void add_viewer(const ScreenId& id, int fd);
  void remove_unused_sockets();

  reactor::Loop& loop_;
  const actors::ports::Broker& broker_;
  std::string pki_path_, folder_, group_;
  std::map<ScreenId, Offer> offers_;
  std::list<Relay> relays_;
  reactor::Instant remove_at_{};
  reactor::ThreadPool disk_;  ///< a socket is a file, and the loop writes none
};

}  // namespace drivers::gateway
