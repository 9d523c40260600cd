#include "tools/agent/pacemaker.h"

#include "drivers/xml/node_text.h"
#include "tools/agent/files.h"
#include "tools/agent/mounts.h"

namespace tools::agent {

Pacemaker::Pacemaker(Prober& prober) {
  const auto cib = read_file(reach(prober.settings(), "/var/lib/pacemaker/cib/cib.xml"));
  if (!cib) return;
  constexpr const char* kDefinitions =
      "//primitive[@type='VirtualDomain' or "
      "@template=//template[@type='VirtualDomain']/@id]/instance_attributes/nvpair[@name='config']/"
      "@value";
  for (const std::string& path : drivers::xml::texts_at(*cib, kDefinitions)) {
    const Probed read = prober.run("pacemaker", [settings = prober.settings(), path] {
      return found(Condition::ok, read_file(reach(settings, resolve(settings, path))).value_or(""));
    });
    if (read.status.condition != Condition::ok) names_.reset();
    for (const std::string& name : drivers::xml::texts_at(read.status.detail, "domain/name/text()"))
      if (names_) names_->insert(name);
  }
}

}  // namespace tools::agent
