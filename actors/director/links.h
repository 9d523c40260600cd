// Hellos of the agents, and the connections to libvirt. A connection is open while the host is
// awake, and closed while it sleeps.
#pragma once

#include "actors/director/surveys.h"

namespace actors {

class Links {
 public:
  Links(Stage& stage, Surveys& surveys) : stage_(stage), pool_(stage.pool), surveys_(surveys) {}

  void ask_hello(Host& host);
  /// The host has a newer hello. Reads it at once, or later if the last one was long.
  void want_hello(Host& host);
  /// Reads the hello if a retry is due.
  void ask_hello_again(Host& host);
  void take(const input::Hello& event);

  /// Remembers which machine the host's name leads to. Empty: not known.
  void note_machine(Host& host, const std::string& machine);
  /// Leaves the host alone until `retry` has passed. The tail gives the reason once.
  void refuse(Host& host, const Reason& why, Duration retry);
  /// The same, because its name leads to the machine of another host. But if conf.yaml no longer
  /// has the other name, this is the new name of that host.
  void refuse(Host& host, Host& twin, Duration retry);
  /// Connects to the host's libvirt. Replaces a connection that has another URI.
  void open(Host& host);
  void went_down(Host& host);
  void close(Host& host);
  /// Connects again to get a new list of domains. The agent sees one that we do not know.
  void list_again(Host& host);

 private:
  Host* same_boot(const Host& host, const ports::HostHello& hello) const;
  void try_later(Host& host, Duration pause);
  void doubt_hello(Host& host);
  void note_duties(Host& host);
  void note_boot(Host& host, const ports::HostHello& hello);

  Stage& stage_;
  Pool& pool_;
  Surveys& surveys_;
};

}  // namespace actors
