// The pool's socket, with a client and a host that the test plays message by message.
#pragma once

#include <doctest/doctest.h>
#include <sys/socket.h>

#include "tests/gateway/fake_broker.h"
#include "tests/temp_folder.h"

namespace drivers::gateway::test {

/// The test's end of a connection.
struct End {
  reactor::Fd fd;
  Framer framer{32 << 20};
  bool closed = false;

  bool write(const std::string& bytes) const {
    return send(fd.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL) > 0;
  }
  std::optional<Message> read() {
    std::array<char, 4'096> bytes{};
    const ssize_t size = recv(fd.get(), bytes.data(), bytes.size(), 0);
    closed = size == 0;
    if (size > 0) framer.add({bytes.data(), static_cast<std::size_t>(size)});
    return framer.next();
  }
};

struct Socket {
  Socket() {
    listen(listener.get(), 1);
    broker.uri = "qemu+unix:///system?socket=" + folder.file("h1");
  }

  End connect(ClientRole role = ClientRole::admin) {
    std::array<int, 2> ends{};
    socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data());
    gateway.add_client(role, ends[0]);
    return {reactor::Fd{ends[1]}};
  }
  void run() {
    for (int turn = 0; turn < 10; ++turn) {
      uv_run(loop.uv(), UV_RUN_NOWAIT);
      gateway.poll();
    }
  }
  std::optional<Message> call(const Message& message) {
    client.write(message.bytes());
    run();
    return client.read();
  }
  Encoder about(std::size_t vm) const { return Encoder{}.domain({"", broker.all[vm].id}); }
  /// Returns the call as h1 gets it.
  Message reaches_host(const Message& message) {
    REQUIRE_FALSE(call(message));
    host = {reactor::Fd{accept4(listener.get(), nullptr, nullptr, SOCK_NONBLOCK)}};
    host_opened_by = host.read().value();
    answer(host_opened_by, "");
    return host.read().value();
  }
  void answer(const Message& asked, const std::string& body) {
    host.write(Message{asked.procedure, body, Type::reply, Status::ok, asked.serial}.bytes());
    run();
  }
  /// Answers all other calls without data, until h1 gets this one.
  Message host_gets(std::uint32_t procedure) {
    Message asked = host.read().value();
    for (; asked.procedure != procedure; asked = host.read().value())
      answer(asked, "");
    return asked;
  }
  bool lists() { return Decoder{call({proc::connect_num_of_domains}).value().body}.number() == 1; }

  TempFolder folder;
  reactor::Fd listener{drivers::os::bind_socket(folder.file("h1"), "").value().fd};
  reactor::Loop loop;
  FakeBroker broker;
  Gateway gateway{loop, broker, ""};
  End client = connect(), host;
  Message host_opened_by;
};

}  // namespace drivers::gateway::test
