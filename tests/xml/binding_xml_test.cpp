#include <doctest/doctest.h>

#include "drivers/xml/amounts.h"
#include "drivers/xml/domain_xml.h"

using actors::Kib;
using actors::ports::Binding;
using actors::ports::BoundMemory;

namespace {

constexpr Kib kTwoMib{2'048}, kOneGib{1 << 20};

std::optional<Binding> binding_of(const std::string& inside) {
  return drivers::xml::read_domain("<domain><name>a</name><memory unit='GiB'>8</memory>" + inside +
                                   "</domain>")
      .value()
      .requirements.binding;
}

using Parts = std::vector<BoundMemory>;
Parts parts_of(const std::string& inside) {
  return binding_of(inside).value_or(Binding{}).memory;
}

constexpr const char* kTwoCells =
    "<cpu><numa><cell id='0' memory='2' unit='GiB'/><cell id='1' memory='5' unit='GiB'/></numa>"
    "</cpu>";

}  // namespace

TEST_CASE("binding: sets of numbers, as libvirt reads them") {
  using Numbers = std::set<std::int64_t>;
  CHECK(drivers::xml::numbers_in("0-3,^2, 12") == Numbers{0, 1, 3, 12});
  CHECK(drivers::xml::numbers_in("16383") == Numbers{16'383});
  CHECK(drivers::xml::numbers_in("0-99999999999,x,5-1,").empty());
}

TEST_CASE("binding: huge pages have a size, or the host's default") {
  CHECK_FALSE(binding_of(""));
  CHECK(parts_of("<memoryBacking><hugepages/></memoryBacking>") == Parts{{kOneGib * 8, Kib{}, {}}});
  for (const char* nodeset : {"", " nodeset='0'"})
    CHECK(parts_of(std::string{"<memoryBacking><hugepages><page size='2' unit='M'"} + nodeset +
                   "/></hugepages></memoryBacking>") == Parts{{kOneGib * 8, kTwoMib, {}}});
}

TEST_CASE("binding: each cell of a guest has its own pages and nodes") {
  CHECK(parts_of(std::string{kTwoCells} +
                 "<memoryBacking><hugepages><page size='1' unit='GiB' nodeset='1'/></hugepages>"
                 "</memoryBacking>") == Parts{{kOneGib * 5, kOneGib, {}}});
  CHECK(parts_of(std::string{kTwoCells} +
                 "<memoryBacking><hugepages><page size='2048'/><page size='4' nodeset='0'/>"
                 "</hugepages></memoryBacking>") == Parts{{kOneGib * 6, kTwoMib, {}}});
  CHECK(parts_of(std::string{kTwoCells} +
                 "<numatune><memory nodeset='0-1'/><memnode cellid='1' mode='strict' nodeset='1'/>"
                 "</numatune>") == Parts{{kOneGib * 3, {}, {0, 1}}, {kOneGib * 5, {}, {1}}});
}

TEST_CASE("binding: only a hard limit binds a VM to NUMA nodes, and that is the default") {
  const auto with = [](const std::string& attributes) {
    return parts_of("<numatune><memory " + attributes + "/></numatune>");
  };
  for (const char* hard : {"", "mode='strict' ", "mode='restrictive' "})
    CHECK(with(std::string{hard} + "nodeset='1'") == Parts{{kOneGib * 8, {}, {1}}});
  CHECK(with("mode='preferred' nodeset='1'").empty());
  CHECK(with("mode='interleave' nodeset='0-1'").empty());
  CHECK(with("placement='auto'").empty());
}

TEST_CASE("binding: single cores and fixed ports belong to one VM") {
  CHECK(binding_of("<cputune><vcpupin vcpu='0' cpuset='4'/><vcpupin vcpu='1' cpuset='8-15'/>"
                   "<emulatorpin cpuset='0'/></cputune><devices>"
                   "<graphics type='vnc' port='5907' autoport='no'/>"
                   "<graphics type='spice' port='5900' autoport='yes'/>"
                   "<vsock><cid auto='no' address='9'/></vsock></devices>")
            .value()
            .exclusive == std::vector<std::string>{"TCP port 5907", "core 4", "vsock address 9"});
  CHECK_FALSE(binding_of("<vcpu cpuset='0-7'>2</vcpu><devices><graphics port='-1'/></devices>"));
}
