#include "drivers/gateway/merged_list.h"

#include <doctest/doctest.h>

#include "drivers/gateway/procedure_numbers.h"
#include "drivers/settings.h"

namespace merged_list_test {

using namespace drivers;
using namespace drivers::gateway;

Message names(const std::vector<std::string>& all) {
  Encoder out;
  out.number(all.size());
  for (const std::string& name : all)
    out.text(name);
  return out.reply();
}

/// Each host has its own UUIDs.
Message pools(std::uint64_t host, const std::vector<std::string>& all) {
  Encoder out;
  out.number(all.size());
  for (const std::string& name : all)
    out.text(name).uuid({host, name.size()});
  return out.number(all.size()).reply();
}

std::string merged(const Message& call, const std::vector<Message>& replies) {
  MergedList list = MergedList::for_call(call).value();
  for (const Message& reply : replies)
    list.add(reply);
  return list.reply().body;
}

TEST_CASE("merged list: an object that several hosts have is listed and counted once") {
  const std::vector<Message> replies{names({"shared", "ssd"}), names({"iso", "shared"})};
  const auto at_most = [](std::size_t count) {
    return Encoder{}.number(count).call(proc::connect_list_storage_pools);
  };
  CHECK(merged(at_most(9), replies) == names({"shared", "ssd", "iso"}).body);
  CHECK(merged(at_most(2), replies) == names({"shared", "ssd"}).body);

  const Message count{proc::connect_num_of_storage_pools};
  CHECK(MergedList::for_call(count).value().question().procedure ==
        proc::connect_list_storage_pools);
  CHECK(Decoder{merged(count, replies)}.number() == 3);
}

TEST_CASE("merged list: pools of one name are one, and nemuri's own pool is not shown") {
  const Message all = Encoder{}.number(1).number(0).call(proc::connect_list_all_storage_pools);
  CHECK(merged(all, {pools(1, {"shared", kStatePool}), pools(2, {"shared"})}) ==
        pools(1, {"shared"}).body);
  CHECK(merged(all, {pools(1, {kStatePool})}) == pools(1, {}).body);
}

TEST_CASE("merged list: a reply that is cut short gives only its whole items") {
  Message cut = names({"first", "second"});
  cut.body.resize(cut.body.size() - 5);
  const Message call = Encoder{}.number(9).call(proc::connect_list_networks);
  CHECK(merged(call, {cut}) == names({"first"}).body);
  CHECK_FALSE(MergedList::for_call({proc::connect_get_capabilities}));
}

}  // namespace merged_list_test
