// What real clients and hosts do not do. tests/lab/socket_test.py has the real ones.
#include <doctest/doctest.h>
#include <libvirt/libvirt.h>
#include <sys/socket.h>

#include "tests/gateway/socket_fixture.h"

using namespace drivers::gateway;
using namespace drivers::gateway::test;

TEST_CASE_FIXTURE(Socket, "gateway: bytes that are no RPC end only their connection") {
  for (const std::string& bytes : {std::string{"GET / HTTP/1.0\n"}, std::string(40, '\0')}) {
    End other = connect();
    other.write(bytes);
    run();
    other.read();
    CHECK(other.closed);
  }
  CHECK(lists());
}

TEST_CASE_FIXTURE(Socket, "gateway: deep XML does not overflow the stack") {
  broker.uri.clear();
  for (const auto& [depth, said] : {std::pair{37'000, "asleep"}, {500'000, "256 KiB"}}) {
    std::string xml = "<domain><name>deep</name><metadata>";
    for (const char* tag : {"<a>", "</a>"})
      for (int level = 0; level < depth; ++level)
        xml += tag;
    const std::string bytes =
        Encoder{}.text(xml + "</metadata></domain>").call(proc::domain_define_xml).bytes();
    for (std::size_t at = 0; at < bytes.size(); at += 16'384) {
      REQUIRE(client.write(bytes.substr(at, 16'384)));
      run();
    }
    CHECK(fault_in(client.read().value()).text.contains(said));
  }
}

TEST_CASE_FIXTURE(Socket, "gateway: a client that never reads cannot send for ever") {
  broker.all[0].name.assign(10'000, 'a');
  const End other = connect();
  Message list = Encoder{}.number(1).number(0).call(proc::connect_list_all_domains);
  for (; list.serial < 20'000 && other.write(list.bytes()); ++list.serial)
    run();
  CHECK(list.serial < 20'000);
  CHECK(lists());
}

TEST_CASE_FIXTURE(Socket, "gateway: unfinished messages share a limit, and each can be finished") {
  const std::string large =
      Message{proc::connect_num_of_domains, std::string(8'000'000, 'a')}.bytes();
  struct Sender {
    End end;
    std::size_t sent = 0;
  };
  std::vector<Sender> senders;
  while (senders.size() < 64)
    senders.push_back({connect()});
  const auto send_up_to = [&](std::size_t length) {
    for (bool flows = true; std::exchange(flows, false); run())
      for (Sender& one : senders) {
        const ssize_t sent = send(one.end.fd.get(), &large[one.sent], length - one.sent, 0);
        one.sent += static_cast<std::size_t>(std::max<ssize_t>(sent, 0));
        flows = flows || sent > 0;
      }
  };
  send_up_to(large.size() - 1);
  const auto is_read = [&](const Sender& one) { return one.sent > 1'000'000; };
  CHECK(std::ranges::count_if(senders, is_read) == kLargeMessagesBytes / large.size());
  CHECK(lists());

  send_up_to(large.size());
  for (Sender& one : senders)
    CHECK(fault_in(one.end.read().value()).text.contains("256 KiB"));
}

TEST_CASE_FIXTURE(Socket, "gateway: a change whose host or client fails has an unknown outcome") {
  reaches_host(about(0).call(proc::domain_destroy));
  SUBCASE("garbage") {
    host.write(std::string(100, '\xff'));
  }
  SUBCASE("a file descriptor") {
    host.write(Message{proc::domain_destroy, "", Type::reply_with_fds, Status::ok, 1}.bytes());
  }
  SUBCASE("the host falls silent") {
    broker.uri.clear();
  }
  SUBCASE("the client leaves") {
    client.fd = reactor::Fd{};
  }
  run();
  CHECK(broker.outcomes.at(0).value().code == reactor::Errc::outcome_unknown);
  if (client.fd.get() < 0) return;
  CHECK(fault_in(client.read().value()).text.starts_with("nemuri: lost libvirt on h1"));
  CHECK(lists());
}

TEST_CASE_FIXTURE(Socket, "gateway: a host cannot report figures of another host's VM") {
  const Message asked = reaches_host(
      Encoder{}.number(0).number(0).number(0).call(proc::connect_get_all_domain_stats));
  const auto record = [&](std::size_t vm, const char* key) {
    return about(vm).number(1).text(key).number(VIR_TYPED_PARAM_INT).number(7).take();
  };
  answer(asked, Encoder{}.number(UINT32_MAX).raw(record(0, "own")).raw(record(1, "forged")).take());
  const std::string body = client.read().value().body;
  CHECK(Decoder{body}.number() == 2);
  CHECK(body.contains("own"));
  CHECK(!body.contains("forged"));
}

TEST_CASE_FIXTURE(Socket, "gateway: a stuck VM does not cost the figures of its host's other VMs") {
  const auto waits_for_vms = [](const Message& asked) {
    const std::uint32_t flags =
        Decoder{std::string_view{asked.body}.substr(asked.body.size() - 4)}.number();
    return (flags & VIR_CONNECT_GET_ALL_DOMAINS_STATS_NOWAIT) == 0;
  };
  const Message all_stats =
      Encoder{}.number(0).number(0).number(0).call(proc::connect_get_all_domain_stats);
  CHECK(waits_for_vms(reaches_host(all_stats)));
  std::optional<Message> again;
  for (const auto end = loop.now() + std::chrono::seconds{20}; !again && loop.now() < end;
       again = host.read()) {
    uv_sleep(10);
    run();
  }
  CHECK_FALSE(waits_for_vms(again.value()));
  const std::string record =
      about(0).number(1).text("cpu.time").number(VIR_TYPED_PARAM_INT).number(7).take();
  answer(again.value(), Encoder{}.number(1).raw(record).take());
  CHECK(client.read().value().body.contains("cpu.time"));
  REQUIRE_FALSE(call(all_stats));
  CHECK_FALSE(waits_for_vms(host.read().value()));
}

TEST_CASE("gateway: statistics above libvirt's limit for a message give an error with advice") {
  FakeBroker broker;
  Directory directory{broker};
  const auto stats_of = [&](std::uint64_t vms) {
    broker.all.clear();
    Encoder reply;
    reply.number(vms);
    for (std::uint64_t vm = 1; vm <= vms; ++vm) {
      broker.all.push_back({{0, vm}, "a", {"h1"}, true});
      reply.domain({"a", {0, vm}}).number(1).text("long").number(VIR_TYPED_PARAM_STRING);
      reply.text(std::string(250'000, 'x'));
    }
    return directory.join_stats(broker.all, {{HostId{"h1"}, reply.reply()}}, false);
  };
  CHECK(stats_of(134).ok());
  CHECK(fault_in(stats_of(135)).text.contains("name fewer VMs"));
}

TEST_CASE_FIXTURE(Socket, "gateway: a kept definition shows its password only on request") {
  CHECK(!call(about(1).number(0).call(proc::domain_get_xml_desc)).value().body.contains("secret"));
  CHECK(call(about(1).number(VIR_DOMAIN_XML_SECURE).call(proc::domain_get_xml_desc))
            .value()
            .body.contains("secret"));
  CHECK(broker.claims == 0);
  for (const unsigned flags : {unsigned{VIR_CONNECT_RO}, 0U}) {
    call(Encoder{}.number(0).number(flags).call(proc::connect_open));
    CHECK_FALSE(
        call(about(1).number(VIR_DOMAIN_XML_SECURE).call(proc::domain_get_xml_desc)).value().ok());
  }
}

TEST_CASE_FIXTURE(Socket, "gateway: a definition is refused with its line, or its faulty label") {
  const auto refusal_of = [&](const std::string& inside) {
    const std::string xml = "<domain><name>mail</name>\n" + inside + "</domain>";
    return call(Encoder{}.text(xml).number(0).call(proc::domain_create_xml)).value().body;
  };
  CHECK(refusal_of("<vcpu>2</cpu>").contains("line 2"));
  CHECK(
      refusal_of("<metadata><labels>manage=no</labels></metadata>").contains("libvirt would drop"));
  CHECK(broker.claims == 0);
}

TEST_CASE_FIXTURE(Socket, "gateway: downloads that the client never finishes hold nothing") {
  answer(reaches_host({proc::connect_list_all_storage_pools}), "");
  client.read();
  for (Message download{proc::storage_vol_download}; download.serial < 100; ++download.serial) {
    REQUIRE_FALSE(call(download));
    const Message asked = host_gets(proc::storage_vol_download);
    answer(asked, "");
    REQUIRE(client.read().value().ok());
    host.write(Message{asked.procedure, "", Type::stream, Status::more, asked.serial}.bytes());
    run();
    REQUIRE(client.read().value().is_stream());
  }
  CHECK(broker.outcomes.size() == 100);
}

TEST_CASE_FIXTURE(Socket, "gateway: a stream that begins before its reply reaches the client") {
  answer(reaches_host({proc::storage_vol_download}), "");  // the refresh finds no pools
  const Message asked = host_gets(proc::storage_vol_download);
  for (const char* data : {"data", ""})
    host.write(Message{asked.procedure, data, Type::stream, Status::more, asked.serial}.bytes());
  run();
  CHECK_FALSE(client.read());
  answer(asked, "");
  const Message reply = client.read().value();
  CHECK((reply.type == Type::reply && reply.ok()));
  CHECK(client.read().value().body == "data");
  CHECK(client.read().value().is_stream());
}

TEST_CASE_FIXTURE(Socket, "gateway: a host without its mount says nothing of the volumes there") {
  broker.missing = {"/srv/vms"};
  const auto refusal_of = [&](const Message& message) { return fault_in(call(message).value()); };
  const Fault lookup =
      refusal_of(Encoder{}.text("/srv/vms/db.qcow2").call(proc::storage_vol_lookup_by_key));
  CHECK(lookup.code == VIR_ERR_OPERATION_FAILED);
  CHECK(lookup.text.contains("h1 lacks its mount"));
  const Message deletion =
      Encoder{}.text("vms").text("db").text("/srv/vms/db").call(proc::storage_vol_delete);
  CHECK(refusal_of(deletion).text.contains("h1 lacks its mount"));
  const Message beside = Encoder{}.text("/srv/vms2/db.qcow2").call(proc::storage_vol_lookup_by_key);
  CHECK(reaches_host(beside).procedure == proc::storage_pool_lookup_by_target_path);
}

TEST_CASE_FIXTURE(Socket, "gateway: the VM of a failed host is active, but not running") {
  using actors::ports::Reachability;
  broker.uri.clear();
  const auto listed_as = [&](std::uint32_t flags) {
    return Decoder{
        call(Encoder{}.number(1).number(flags).call(proc::connect_list_all_domains)).value().body}
        .number();
  };
  for (const auto& [reachability, state] :
       {std::pair{Reachability::unreachable, VIR_DOMAIN_NOSTATE},
        {Reachability::stopped, VIR_DOMAIN_CRASHED}}) {
    broker.all[0].reachability = reachability;
    CHECK(Decoder{call(about(0).number(0).call(proc::domain_get_state)).value().body}.number() ==
          state);
    CHECK(listed_as(VIR_CONNECT_LIST_DOMAINS_ACTIVE) == 1);
    CHECK(listed_as(VIR_CONNECT_LIST_DOMAINS_RUNNING) == 0);
    CHECK(call(about(0).number(0).call(proc::domain_get_messages))
              .value()
              .body.contains("its host h1"));
  }
}

TEST_CASE("gateway: two VMs never have one id") {
  FakeBroker broker;
  Directory directory{broker};
  const std::uint32_t first = directory.id_of({0, 1});
  CHECK(directory.id_of({1, 0}) != first);
  CHECK(Directory{broker}.id_of({0, 1}) == first);
}
