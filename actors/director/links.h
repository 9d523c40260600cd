// Hellos of the agents, and the connections to libvirt. A connection is open while the host is
// awake, and closed while it sleeps.
#pragma once

#include "actors/director/surveys.h"

namespace actors {

class Links {
 public:
  Links(Stage& stage, Surveys& surveys) : stage_(stage), pool_(stage.pool), surveys_(surveys) {}

  void ask_hello(Host& host);
  /// Call this when an agent has changed its hello, which describes its host and its VMs. The read
  /// may be delayed, so that a host cannot fill the journal with long hellos.
  void want_hello(Host& host);
  /// Reads the hello if a retry is due.
  void ask_hello_again(Host& host);
  void take(const input::Hello& event);
  /// Checks a new connection to libvirt. Returns false if it leads to the wrong machine or was
  /// closed. Then ignore its list of domains.
  bool accept(const input::Linked& event);

  /// Connects to the host's libvirt. Replaces a connection that has another URI.
  void open(Host& host);
  void went_down(Host& host);
  void close(Host& host);
  /// Connects again to list the domains, because the agent sees a domain that we do not know.
  void list_again(Host& host);

 private:
  Host* same_boot(const Host& host, const ports::HostHello& hello) const;
  Host* same_machine(const Host& host, const std::string& machine) const;
  void note_machine(Host& host, const std::string& machine);
  void refuse(Host& host, const Reason& why, Duration retry);
  void refuse(Host& host, Host& twin, Duration retry);
  void try_later(Host& host, Duration pause);
  void doubt_hello(Host& host);
  void plan_for_duties(Host& host);
  void note_boot(Host& host, const ports::HostHello& hello);

  Stage& stage_;
  Pool& pool_;
  Surveys& surveys_;
};

}  // namespace actors
