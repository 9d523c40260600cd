#include "drivers/redis/wire.h"

#include <doctest/doctest.h>
#include <hiredis/hiredis.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <random>

#include "tests/vm_id.h"

using namespace actors::ports;
using namespace drivers::redis;
using actors::Kib;
using actors::Mcores;
using reactor::Duration;
using reactor::Errc;
using reactor::Result;

namespace {

std::string uuid(int n) {
  char text[40];
  std::snprintf(text, sizeof(text), "%08x-0000-4000-8000-%012x", static_cast<unsigned>(n),
                static_cast<unsigned>(n));
  return text;
}

HostSample sample_of(int vms) {
  HostSample sample;
  sample.host.text = "wh1";
  sample.boot.text = "6b1ad6a5-3f0c-4b5e-9d3e-0a1b2c3d4e5f";
  sample.seq = 17;
  sample.revision = 81'234;
  sample.t = Duration{90'000};
  sample.wall = Duration{1'700'000'000'000};
  sample.dt = Duration{1'003};
  sample.use = {Mcores{1'650}, Kib{8'388'608}};
  for (int i = 0; i < vms; ++i)
    sample.vms.push_back(
        {vm_id(uuid(i + 1)), {Mcores{800 + i}, Kib{2'097'152}, Mcores{i}}, 1 + i % 4});
  return sample;
}

bool same(const HostSample& a, const HostSample& b) {
  const auto vm_same = [](const VmSample& x, const VmSample& y) {
    return x.vm == y.vm && x.use == y.use && x.vcpus == y.vcpus && x.guest == y.guest;
  };
  return a.host == b.host && a.boot == b.boot && a.seq == b.seq && a.revision == b.revision &&
         a.t == b.t && a.wall == b.wall && a.dt == b.dt && a.use == b.use &&
         a.pressure == b.pressure &&
         std::equal(a.vms.begin(), a.vms.end(), b.vms.begin(), b.vms.end(), vm_same);
}

// The fields as RESP, read by hiredis itself.
struct FreeReply {
  void operator()(redisReply* reply) const { freeReplyObject(reply); }
};
using ReplyPtr = std::unique_ptr<redisReply, FreeReply>;

std::string resp(const Fields& fields) {
  std::string out = "*" + std::to_string(fields.size() * 2) + "\r\n";
  const auto add = [&](const std::string& text) {
    out.append("$").append(std::to_string(text.size())).append("\r\n").append(text).append("\r\n");
  };
  for (const auto& [name, text] : fields) {
    add(name);
    add(text);
  }
  return out;
}

ReplyPtr through_hiredis(const std::string& bytes) {
  const std::unique_ptr<redisReader, void (*)(redisReader*)> reader{redisReaderCreate(),
                                                                    redisReaderFree};
  void* reply = nullptr;
  redisReaderFeed(reader.get(), bytes.data(), bytes.size());
  REQUIRE(redisReaderGetReply(reader.get(), &reply) == REDIS_OK);
  return ReplyPtr{static_cast<redisReply*>(reply)};
}

std::string fault_of_stats(const Fields& fields) {
  const auto by_value = decode_stats(as_value(fields));
  const auto raw = decode_stats(*through_hiredis(resp(fields)));
  REQUIRE_FALSE(by_value.ok());
  REQUIRE_FALSE(raw.ok());
  CHECK(by_value.error().code == Errc::malformed);
  CHECK(raw.error().detail == by_value.error().detail);
  return by_value.error().detail;
}

struct Spoiled {
  const char* what;
  std::function<void(Fields&)> spoil;
  const char* says;
};

std::function<void(Fields&)> set(const char* name, std::string text) {
  return [name, text](Fields& fields) {
    for (auto& [field, value] : fields)
      if (field == name) value = text;
  };
}

std::function<void(Fields&)> vm_text(std::string text) {
  return [text](Fields& fields) { fields[14].second = text; };
}

/// The JSON object with more keys, which nobody knows.
std::string with_keys(std::string object, int count) {
  object.pop_back();
  for (int i = 0; i < count; ++i)
    object += ",\"k" + std::to_string(i) + "\":0";
  return object + "}";
}

/// The JSON object with an unknown first key, whose value is a long list.
std::string with_long_value(const std::string& object) {
  std::string list = "[0";
  for (int i = 0; i < 10'000; ++i)
    list += ",0";
  return R"({"x":)" + list + "]," + object.substr(1);
}

HostInfo info_of(int vms) {
  HostInfo info;
  info.host.text = "sv1";
  info.boot.text = "6b1ad6a5-3f0c-4b5e-9d3e-0a1b2c3d4e5f";
  info.revision = 12'345;
  info.up_since = Duration{12'000};
  info.capacity = Mcores{4'000};
  info.memory = Kib{16'777'216};
  info.address = "10.77.0.1";
  info.version = "0.1.0";
  info.epoch = 7;
  info.facts.emplace();
  for (int i = 0; i < vms; ++i)
    info.vms.push_back({vm_id(uuid(i)), "web" + std::to_string(i), 2, Kib{1'048'576}, {}});
  return info;
}

}  // namespace

TEST_CASE("stats: written and read back: the same, by value and through hiredis") {
  for (const int vms : {0, 1, 20, 4'096}) {
    const HostSample sample = sample_of(vms);
    const Fields fields = encode_stats(sample);
    CHECK(same(decode_stats(as_value(fields)).value(), sample));
    CHECK(same(decode_stats(*through_hiredis(resp(fields))).value(), sample));
  }
}

TEST_CASE("stats: CPU that a VM waits for: newer agents may report more") {
  Fields fields = encode_stats(sample_of(3));
  const std::string without = "802 3 2097152 0 0 0 0";
  CHECK(fields[16].second == without + " 2");
  for (const auto& [more, wait] : {std::pair{" 7", 7}, {" 7 8 9 10 11 new", 7}}) {
    fields[16].second = without + more;
    CHECK(decode_stats(as_value(fields)).value().vms[2].use.cpu_wait == Mcores{wait});
  }
  fields[16].second = without + " x";
  CHECK_FALSE(decode_stats(as_value(fields)).ok());
}

TEST_CASE("stats: the memory of guests, and the host's pressure") {
  HostSample sample = sample_of(3);
  sample.pressure = MemoryPressure::exhausted;
  sample.vms[1].guest = {Kib{300}, Kib{200}};
  Fields fields = encode_stats(sample);
  CHECK(same(decode_stats(as_value(fields)).value(), sample));
  set("mem_pressure", "3")(fields);
  CHECK_FALSE(decode_stats(as_value(fields)).ok());
}

TEST_CASE("stats: VMs in any order: written ascending") {
  HostSample sample = sample_of(3);
  std::swap(sample.vms[0], sample.vms[2]);
  CHECK(same(decode_stats(as_value(encode_stats(sample))).value(), sample_of(3)));
}

TEST_CASE("stats: an entry reads as design.md §5 has it") {
  HostSample sample = sample_of(1);
  sample.use.io = {1, 2, 3, 4};
  sample.vms[0].use.io = {5, 6, 7, 8};
  const Fields fields = encode_stats(sample);
  CHECK(same(decode_stats(as_value(fields)).value(), sample));
  std::string line;
  for (const auto& [name, text] : fields)
    line.append(name).append("=").append(text).append(";");
  CHECK(line ==
        "v=1;host=wh1;boot=6b1ad6a5-3f0c-4b5e-9d3e-0a1b2c3d4e5f;seq=17;inv=81234;t_ms=90000;"
        "wall_ms=1700000000000;dt_ms=1003;cpu_mcores=1650;mem_kib=8388608;rx=1;tx=2;rd=3;wr=4;"
        "00000001-0000-4000-8000-000000000001=800 1 2097152 5 6 7 8 0;");
}

TEST_CASE("stats: garbage: malformed, and the error says where") {
  const std::string huge = "1000000000000001", overflow = "99999999999999999999999";
  const std::vector<Spoiled> table{
      {"empty", [](Fields& f) { f.clear(); }, "number of fields"},
      {"header cut", [](Fields& f) { f.resize(13); }, "number of fields"},
      {"version 2", set("v", "2"), "unknown version: \"2\""},
      {"no version", [](Fields& f) { f[0].first = "w"; }, "expected v"},
      {"field out of order", [](Fields& f) { std::swap(f[3], f[4]); }, "expected seq"},
      {"no host", set("host", ""), "host"},
      {"blank in host", set("host", "wh 1"), "host"},
      {"newline in host", set("host", "wh1\n"), "host"},
      {"host not ASCII", set("host", "wh\xc3\xa9"), "host"},
      {"host too long", set("host", std::string(254, 'h')), "host"},
      {"no boot", set("boot", ""), "boot"},
      {"seq 0", set("seq", "0"), "seq: \"0\""},
      {"seq no number", set("seq", "x"), "seq: \"x\""},
      {"negative", set("mem_kib", "-1"), "mem_kib: \"-1\""},
      {"plus", set("rx", "+1"), "rx"},
      {"blank", set("rx", " 1"), "rx"},
      {"fraction", set("rx", "1.5"), "rx"},
      {"hex", set("rx", "0x10"), "rx"},
      {"huge", set("rx", huge),
       "rx: \""
       "1000000000000001\""},
      {"overflow", set("rx", overflow), "rx"},
      {"too many cores", set("cpu_mcores", "1000000001"), "cpu_mcores"},
      {"dt 0", set("dt_ms", "0"), "dt_ms"},
      {"dt over an hour", set("dt_ms", "3600001"), "dt_ms"},
      {"empty number", set("wr", ""), "wr"},
      {"no UUID", [](Fields& f) { f[14].first = "web1"; }, "no UUID: \"web1\""},
      {"upper case", [](Fields& f) { f[14].first[0] = 'A'; }, "no UUID"},
      {"VM twice", [](Fields& f) { f[15].first = f[14].first; }, "twice or out of order"},
      {"VMs descending", [](Fields& f) { std::swap(f[14], f[15]); }, "twice or out of order"},
      {"VM empty", vm_text(""), "VM 00000001-"},
      {"VM short", vm_text("1 1 1 1 1 1 0"), "VM 00000001-"},
      {"VM blank at the end", vm_text("1 1 1 1 1 1 1 "), "VM 00000001-"},
      {"VM two letters", vm_text("1 1 1 1 1 1 1 rr"), "VM 00000001-"},
      {"VM two blanks", vm_text("1  1 1 1 1 1 1 0"), "VM 00000001-"},
      {"VM negative", vm_text("1 1 -1 1 1 1 1 0"), "VM 00000001-"},
      {"VM huge", vm_text("1 1 " + huge + " 1 1 1 1 0"), "VM 00000001-"},
      {"VM huge I/O", vm_text("1 1 1 1 1 1 " + huge + " 0"), "VM 00000001-"},
      {"VM overflow", vm_text("1 1 " + overflow + " 1 1 1 1 0"), "VM 00000001-"},
      {"VM no vCPU", vm_text("1 0 1 1 1 1 1 0"), "VM 00000001-"},
      {"VM a million vCPUs", vm_text("1 1000000 1 1 1 1 1 0"), "VM 00000001-"},
      {"VM nul", vm_text(std::string{"1 1 1 1 1 1 1 0\0", 16}), "VM 00000001-"},
  };
  for (const Spoiled& row : table) {
    Fields fields = encode_stats(sample_of(2));
    row.spoil(fields);
    const std::string says = fault_of_stats(fields);
    CHECK_MESSAGE(says.contains(row.says), row.what, ": ", says);
  }
  CHECK(fault_of_stats(encode_stats(sample_of(4'097))).contains("number of VMs"));
}

TEST_CASE("stats: not an array of texts: malformed") {
  for (const char* bytes :
       {"$-1\r\n", ":5\r\n", "*-1\r\n", "*0\r\n", "+OK\r\n", "*2\r\n:1\r\n:2\r\n"})
    CHECK_FALSE(decode_stats(*through_hiredis(bytes)).ok());
  Value odd = as_value(encode_stats(sample_of(1)));
  odd.items.pop_back();
  CHECK_FALSE(decode_stats(odd).ok());
  Value nested = as_value(encode_stats(sample_of(1)));
  nested.items[5] = nested;
  CHECK_FALSE(decode_stats(nested).ok());
}

// Seeded, so a failure can be had again. What is read must also be within bounds: it is written
// again and read again, the same.
TEST_CASE("stats: 20 000 mutations: malformed or in bounds, never worse") {
  std::minstd_rand random{20'261'123};
  const auto below = [&](std::size_t n) { return static_cast<std::size_t>(random()) % n; };
  const std::string alphabet = "0123456789 -rpovxX.\n\xff";
  int good = 0;
  for (int i = 0; i < 20'000; ++i) {
    Fields fields = encode_stats(sample_of(static_cast<int>(below(4))));
    for (std::size_t changes = 1 + below(3); changes > 0; --changes) {
      auto& [name, text] = fields[below(fields.size())];
      std::string& target = below(4) == 0 ? name : text;
      const char c = alphabet[below(alphabet.size())];
      if (target.empty() || below(3) == 0) {
        target.insert(below(target.size() + 1), 1, c);
      } else if (below(2) == 0) {
        target[below(target.size())] = c;
      } else {
        target.erase(below(target.size()), 1);
      }
    }
    const auto raw = decode_stats(*through_hiredis(resp(fields)));
    const auto value = decode_stats(as_value(fields));
    REQUIRE(raw.ok() == value.ok());
    if (!raw.ok()) continue;
    ++good;
    REQUIRE(same(decode_stats(as_value(encode_stats(raw.value()))).value(), raw.value()));
  }
  CHECK(good > 100);
}

TEST_CASE("command: written and read back: the same") {
  AgentCommand command;
  command.kind = CommandKind::cancel;
  command.boot.text = "b1";
  command.epoch = 4;
  command.ttl = Duration{10'000};
  command.of = {"1700000000000-3"};
  const AgentCommand read = decode_command(as_value(encode_command(command))).value();
  CHECK(read.kind == command.kind);
  CHECK(read.boot == command.boot);
  CHECK(read.epoch == 4);
  CHECK(read.ttl == command.ttl);
  CHECK(read.of == command.of);
  command.of.reset();
  const Fields fields = encode_command(command);
  CHECK(fields ==
        Fields{{"command", "cancel"}, {"boot", "b1"}, {"epoch", "4"}, {"ttl_ms", "10000"}});
  CHECK_FALSE(decode_command(as_value(fields)).value().of);
  CHECK_FALSE(decode_command(as_value(fields)).value().wake_after);
  command.wake_after = Duration{43'200'000};
  CHECK(encode_command(command).back() ==
        std::pair<std::string, std::string>{"wake_after_ms", "43200000"});
  CHECK(decode_command(as_value(encode_command(command))).value().wake_after == command.wake_after);
}

TEST_CASE("command: a plan for the memory of a full host") {
  AgentCommand command;
  command.kind = CommandKind::plan_memory;
  command.boot.text = "b1";
  CHECK_FALSE(decode_command(as_value(encode_command(command))).ok());
  MemoryPlan::Reclaim reclaim{.cold_after = Duration{3'600'000}};
  for (int n = 1; n <= 1'000; ++n)
    reclaim.guests.push_back({vm_id(uuid(n)), {2 << 20}, {3 << 20}, {4 << 20}, n == 7});
  command.memory = MemoryPlan{reclaim, std::vector{vm_id("a")}};
  CHECK(decode_command(as_value(encode_command(command))).value().memory == command.memory);
}

TEST_CASE("command, reply: of one VM: named, and written back by its agent") {
  AgentCommand command;
  command.kind = CommandKind::end_incoming;
  command.boot.text = "b1";
  CHECK_FALSE(decode_command(as_value(encode_command(command))).ok());
  command.vm = vm_id("a");
  CHECK(encode_command(command).back() ==
        std::pair<std::string, std::string>{"vm", vm_id("a").text()});
  CHECK(decode_command(as_value(encode_command(command))).value().vm == vm_id("a"));
  command.kind = CommandKind::cancel;
  CHECK_FALSE(decode_command(as_value(encode_command(command))).ok());
  Reply reply;
  reply.host.text = "h";
  reply.command.text = "1-0";
  CHECK_FALSE(decode_reply(as_value(encode_reply(reply))).value().vm);
  reply.vm = vm_id("a");
  CHECK(decode_reply(as_value(encode_reply(reply))).value().vm == vm_id("a"));
}

TEST_CASE("command, reply: garbage: malformed, and the error says where") {
  const Fields fields{{"command", "suspend"}, {"boot", "b"}, {"epoch", "1"}, {"ttl_ms", "5"}};
  const std::vector<Spoiled> table{
      {"kind", set("command", "explode"), "command: command"},
      {"no boot", set("boot", ""), "boot"},
      {"epoch", set("epoch", "-1"), "epoch"},
      {"huge", set("epoch", "1000000000000001"), "epoch"},
      {"ttl", set("ttl_ms", ""), "ttl_ms"},
      {"missing", [](Fields& f) { f.pop_back(); }, "ttl_ms: missing"},
      {"too long", set("command", std::string(5'000, 'x')), "command: too long: 5000 bytes"},
      {"too many", [](Fields& f) { f.resize(101, f[0]); }, "number of fields"},
      {"of", [](Fields& f) { f.emplace_back("of", "17"); }, "of: no entry id"},
      {"vm", [](Fields& f) { f.emplace_back("vm", "no-uuid"); }, "vm"},
  };
  for (const Spoiled& row : table) {
    Fields spoiled = fields;
    row.spoil(spoiled);
    const auto command = decode_command(as_value(spoiled));
    REQUIRE_MESSAGE(!command.ok(), row.what);
    CHECK_MESSAGE(command.error().detail.contains(row.says), command.error().detail);
  }
  Reply reply;
  reply.host.text = "h";
  reply.command.text = "1-0";
  reply.kind = ReplyKind::refused;
  reply.refusal = RefusalKind::in_use;
  Fields good = encode_reply(reply);
  CHECK(decode_reply(as_value(good)).value().refusal == RefusalKind::in_use);
  for (const char* detail : {"a\nb", "\x1b[2J", "\xff", "\xc0\xaf", "\xed\xa0\x80"}) {
    Fields bad = good;
    set("detail", detail)(bad);
    CHECK_FALSE(decode_reply(as_value(bad)).ok());
  }
  set("detail", "bétà 眠り 🌙")(good);
  CHECK(decode_reply(as_value(good)).ok());
}

TEST_CASE("reply: resumed from a sleep nobody ordered: no order in it") {
  Reply reply;
  reply.host.text = "h";
  reply.kind = ReplyKind::resumed;
  reply.slept = Duration{5'000};
  const Reply read = decode_reply(as_value(encode_reply(reply))).value();
  CHECK(read.command.text.empty());
  CHECK(read.slept == Duration{5'000});
  reply.kind = ReplyKind::accepted;
  CHECK_FALSE(decode_reply(as_value(encode_reply(reply))).ok());
}

TEST_CASE("host info: written and read back: the same, with 4096 VMs too") {
  for (const int vms : {0, 1, 4'096}) {
    HostInfo info = info_of(vms);
    if (vms == 1) info.vms[0].unmovable = "has a PCI device of the host";
    if (vms == 1) info.facts = HostFacts{.qemu_user = "root", .address_here = true};
    const HostInfo read = decode_info(as_value(encode_info(info))).value();
    CHECK(read.host == info.host);
    CHECK(read.capacity == info.capacity);
    CHECK(read.up_since == info.up_since);
    CHECK(read.address == info.address);
    CHECK(read.epoch == 7);
    CHECK(read.vms == info.vms);
    CHECK(read.facts == info.facts);
  }
}

const std::string kNoAttachments = R"(,"attachments":{"backends":[],"blockers":[],"disks":[]})";

TEST_CASE("host info: never said: refused; garbage: malformed, and the error says where") {
  CHECK(decode_info(as_value({})).error().code == Errc::refused);
  CHECK(decode_info(as_value(encode_info(info_of(4'097)))).error().code == Errc::malformed);
  const std::string vm = R"({"vm":")" + uuid(1) + R"(","name":"a","vcpus":1,"max_memory_kib":1)" +
                         kNoAttachments + R"(})";
  CHECK_NOTHROW([&] {
    Fields fine = encode_info(info_of(0));
    set("vms", "[" + vm + "]")(fine);
    return decode_info(as_value(fine)).value();
  }());
  const std::vector<Spoiled> table{
      {"state", set("state", "sideways"), "state"},
      {"capacity 0", set("capacity_mcores", "0"), "capacity_mcores"},
      {"memory", set("memory_kib", "-4"), "memory_kib"},
      {"URI", set("address", "qemu+ext://x/system?command=/tmp/x"), "address"},
      {"command", set("migration_address", "$(reboot)"), "migration_address"},
      {"NUL", set("address", std::string{"::1\0$(reboot)", 13}), "address"},
      {"long address", set("address", std::string(5'000, 'x')), "address: too long"},
      {"5 MB", set("vms", std::string(5'000'000, ' ')), "vms: too long: 5000000 bytes"},
      {"vms no JSON", set("vms", "["), "vms"},
      {"vms no list", set("vms", "{}"), "vms"},
      {"deep", set("vms", std::string(100'000, '[')), "vms"},
      {"many keys", set("vms", "[" + with_keys(vm, 200) + "]"), "vms: not understood"},
      {"slow to copy", set("vms", "[" + with_keys(with_long_value(vm), 64) + "]"),
       "vms: not understood"},
      {"many lines", set("vms", std::string(200'000, '\n') + "[]"), "vms: not understood"},
      {"vm twice", set("vms", "[" + vm + "," + vm + "]"), "twice there"},
      {"no uuid",
       set("vms",
           R"([{"vm":"a","name":"a","vcpus":1,"max_memory_kib":1)" + kNoAttachments + R"(}])"),
       "vms"},
      {"negative",
       set("vms", R"([{"vm":")" + uuid(1) + R"(","name":"a","vcpus":1,"max_memory_kib":-1)" +
                      kNoAttachments + R"(}])"),
       "max_memory_kib"},
      {"name",
       set("vms", R"([{"vm":")" + uuid(1) + R"(","name":"a\u001b","vcpus":1,"max_memory_kib":1)" +
                      kNoAttachments + R"(}])"),
       "name"},
  };
  for (const Spoiled& row : table) {
    Fields fields = encode_info(info_of(1));
    row.spoil(fields);
    const auto info = decode_info(as_value(fields));
    REQUIRE_MESSAGE(!info.ok(), std::string{row.what});
    CHECK(info.error().code == Errc::malformed);
    CHECK_MESSAGE(info.error().detail.contains(row.says), info.error().detail);
  }
}

// Hosts are upgraded one by one, before or after the controller.
TEST_CASE(
    "host info: of another version: fields nobody knows are passed over, facts only if need be") {
  const std::string vm = R"([{"vm":")" + uuid(1) + R"(","name":"a","vcpus":1,"max_memory_kib":1)" +
                         kNoAttachments + R"(,"colour":"red"}])";
  for (const char* facts :
       {"{", R"({"x":1})",
        R"({"v":2,"userfaultfd":"sometimes","qemu_user":"","first_port":1,)"
        R"("last_port":2,"clock":"unknown"})",
        R"({"v":1,"userfaultfd":"none","qemu_user":"","first_port":1,"last_port":70000,)"
        R"("clock":"unknown"})"}) {
    Fields fields = encode_info(info_of(0));
    fields.emplace_back("moon", "full");
    set("vms", vm)(fields);
    set("facts", facts)(fields);
    const auto info = decode_info(as_value(fields));
    REQUIRE_MESSAGE(info.ok(), info.error().detail);
    CHECK(info.value().vms.size() == 1);
    CHECK_FALSE(info.value().facts);
  }
  Fields newer = encode_info(info_of(0));
  set("facts", R"({"v":2,"userfaultfd":"root","qemu_user":"q","first_port":1,"last_port":2,)"
               R"("clock":"unknown","duties":[],"services":[],"objects":{},"moon":"full"})")(newer);
  CHECK(decode_info(as_value(newer)).value().facts->qemu_user == "q");
  Fields more{{"command", "identify"}, {"boot", "b"}, {"epoch", "1"}, {"ttl_ms", "5"}};
  more.emplace_back("moon", "full");
  CHECK(decode_command(as_value(more)).ok());
}

TEST_CASE("entry ids are compared as a stream does") {
  CHECK(as_numbers({"9-0"}) < as_numbers({"10-0"}));
  CHECK(as_numbers({"10-2"}) < as_numbers({"10-10"}));
  CHECK(as_numbers({"x-7"}) == as_numbers({"0-0"}));
}
