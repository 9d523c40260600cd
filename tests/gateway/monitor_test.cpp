// The read-only socket. tests/lab/clients_test.py compares it with libvirt's own.
#include <doctest/doctest.h>
#include <libvirt/libvirt.h>

#include "tests/gateway/socket_fixture.h"

using namespace drivers::gateway;
using namespace drivers::gateway::test;

TEST_CASE_FIXTURE(Socket, "monitor: a client that asks to write still changes nothing") {
  client = connect(ClientRole::monitor);
  REQUIRE(call(Encoder{}.number(0).number(0).call(proc::connect_open)).value().ok());
  const auto is_denied = [&](const Message& message) {
    return fault_in(call(message).value()).code == VIR_ERR_OPERATION_DENIED;
  };
  constexpr std::uint32_t kOfLaterLibvirt = 9'999;
  CHECK(is_denied(about(0).call(proc::domain_destroy)));
  CHECK(is_denied(about(0).call(kOfLaterLibvirt)));
  CHECK(is_denied(about(0).number(0).number(0).call(proc::domain_open_graphics_fd)));
  CHECK(is_denied(about(1).number(VIR_DOMAIN_XML_SECURE).call(proc::domain_get_xml_desc)));
  CHECK(is_denied(about(1).number(VIR_DOMAIN_XML_MIGRATABLE).call(proc::domain_get_xml_desc)));
  CHECK(broker.claims == 0);

  reaches_host(about(0).call(proc::domain_screenshot));
  Decoder opened{host_opened_by.body};
  opened.optional_text();
  CHECK(opened.number() == VIR_CONNECT_RO);
}

TEST_CASE_FIXTURE(Socket, "monitor: it wakes no host, and gets no answer that an admin got") {
  const Message question{proc::connect_get_domain_capabilities};
  answer(reaches_host(question), "only for admins");
  REQUIRE(client.read().value().ok());
  broker.uri.clear();
  broker.awake.clear();
  CHECK(call(question).value().body == "only for admins");
  client = connect(ClientRole::monitor);
  CHECK(fault_in(call(question).value()).text.contains("wakes no host"));
  CHECK(broker.claims == 0);
}

TEST_CASE_FIXTURE(Socket, "monitor: the VM of a failed host has no counters, but is no error") {
  const Message question = about(0).text("vda").call(proc::domain_block_stats);
  client = connect(ClientRole::monitor);
  reaches_host(question);
  SUBCASE("libvirtd ends") {
    host.fd = reactor::Fd{};
  }
  SUBCASE("the host falls silent") {
    broker.uri.clear();
    broker.all[0].reachability = actors::ports::Reachability::unreachable;
  }
  run();
  const Message reply = client.read().value();
  CHECK(reply.ok());
  CHECK(static_cast<std::int64_t>(Decoder{reply.body}.hyper()) == -1);

  broker.uri.clear();
  client = connect(ClientRole::admin);
  CHECK(fault_in(call(question).value()).text.contains("only the VM's host knows this"));
}

TEST_CASE_FIXTURE(Socket, "monitor: the CPU time of a VM does not fall while its host is away") {
  const Message question = about(0).call(proc::domain_get_info);
  const std::string info =
      Encoder{}.number(VIR_DOMAIN_RUNNING).hyper(0).hyper(0).number(1).hyper(77).take();
  REQUIRE(broker.kept.put(broker.all[0].id, {.host = {"h1"}}).ok());
  client = connect(ClientRole::monitor);
  answer(reaches_host(question), info);
  REQUIRE(client.read().value().body == info);
  broker.uri.clear();
  CHECK(call(question).value().body == info);
  const Message values = about(0).number(3).call(proc::domain_get_cpu_stats);
  CHECK(call(values).value().body == Encoder{}.number(0).number(3).take());
}

TEST_CASE_FIXTURE(Socket, "monitor: many monitors do not lock an admin out") {
  std::vector<End> monitors;
  while (monitors.size() < 300)
    monitors.push_back(connect(ClientRole::monitor));
  monitors.back().read();
  CHECK(monitors.back().closed);
  client = connect(ClientRole::admin);
  CHECK(lists());
}
