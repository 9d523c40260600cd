#include "actors/migration/operator_commands.h"

#include "actors/ports/facts.h"
#include "actors/ports/text.h"

namespace actors {

namespace {

constexpr auto kFailed = "post-copy failed";  // in `virsh domstate`

std::string virsh(const std::string& uri, const std::string& command) {
  return "virsh -c " + shell_word(uri) + " " + command;
}

std::string state_of(const std::string& uri, const VmId& vm) {
  return virsh(uri, "domstate --reason " + vm.text());
}

std::string has_state(const std::string& state, const std::string& uri, const VmId& vm) {
  return state_of(uri, vm) + " | grep -q " + shell_word(state);
}

// Returns a shell condition that is true if the domain's state matches `state`, or if it is the
// target of a migration. `paused (migrating)` is no proof: a complete VM can have this state, too.
std::string is_part(const std::string& state, const std::string& uri, const VmId& vm) {
  return "(" + has_state(state, uri, vm) + " || " + virsh(uri, "domjobinfo " + vm.text()) +
         " 2>&1 | grep -q 'on the source')";
}

// Returns a command that destroys the domain only if `test` still holds: the VM may run or migrate
// again before somebody pastes it. The command names the domain by its id. A later domain can get
// this id only if libvirtd restarts.
std::string destroy_if(const std::string& test, const std::string& uri, const VmId& vm,
                       std::int64_t domain_id) {
  if (domain_id == 0) return {};
  return virsh(uri, "domid " + vm.text()) + " | grep -qx " + std::to_string(domain_id) + " && " +
         test + " && " + virsh(uri, "destroy " + std::to_string(domain_id));
}

// Closes the connections of all VMs that come from this source, because a person cannot easily find
// the connection of one VM. The source chooses its address, and ss reads names such as "all" as
// wildcards. So the operator must fill in every address that is not numeric.
std::string end_incoming(const Trouble& trouble) {
  const std::string& source = trouble.source_address;
  const bool numeric = source.starts_with('[') ||
                       (!source.empty() && source.find_first_not_of("0123456789.") == source.npos);
  return "on the target as root: ss -K state established dst " +
         (numeric ? shell_word(source) : "IP_OF_THE_SOURCE") +
         " sport ge :" + std::to_string(trouble.first_port) +
         " sport le :" + std::to_string(trouble.last_port);
}

// Destroys a copy only if its own host reports it as failed. A copy that still works may migrate
// from or to a machine that nemuri does not see, while another host pretends to run the VM.
std::string destroy_left_over(const Trouble& trouble) {
  const std::string failed = has_state(kFailed, trouble.source_uri, trouble.vm);
  return destroy_if(failed, trouble.source_uri, trouble.vm, trouble.source_domain_id) +
         "  # if the copy stays, see docs/failures.md";
}

// For a lost VM: removes the remains on both hosts, so that it can be started again. A repaired VM
// keeps its id on the target, and is `paused (post-copy)` there in its next migration. So on the
// target, only a running domain counts.
std::string destroy_remains(const Trouble& trouble) {
  const std::string receives = is_part("running (post-copy", trouble.target_uri, trouble.vm);
  const std::string sends = is_part(kFailed, trouble.source_uri, trouble.vm);
  const auto target =
      destroy_if(receives, trouble.target_uri, trouble.vm, trouble.target_domain_id);
  const auto source = destroy_if(sends, trouble.source_uri, trouble.vm, trouble.source_domain_id);
  return target + (target.empty() || source.empty() ? "" : "; ") + source;
}

// Moves the definition, too, as nemuri's own resume does. Otherwise the source could start the VM a
// second time. --migrateuri keeps the VM's memory on the migration network.
std::string resume(const Trouble& trouble) {
  const std::string& address = trouble.migration_address;
  const std::string method =
      address.empty() ? "" : " --migrateuri " + shell_word(ports::migration_uri(address));
  return virsh(trouble.source_uri,
               "migrate --live --p2p --persistent --undefinesource --postcopy --postcopy-resume " +
                   trouble.vm.text() + " " + shell_word(trouble.target_uri) + method);
}

}  // namespace

std::string commands_for(ReasonCode code, const Trouble& trouble) {
  switch (code) {
    case ReasonCode::half_open:
      return end_incoming(trouble) + "  # if the VM stays stranded: " + resume(trouble);
    case ReasonCode::needs_operator: return resume(trouble);
    case ReasonCode::resume_stuck:
    case ReasonCode::migration_hangs:
      return state_of(trouble.source_uri, trouble.vm) + "; " +
             state_of(trouble.target_uri, trouble.vm);
    case ReasonCode::incomplete_copy_left: return destroy_left_over(trouble);
    case ReasonCode::runs_twice:
      // -w, because a resumed VM is `running (unpaused)`.
      return destroy_if(state_of(trouble.source_uri, trouble.vm) + " | grep -qw running && " +
                            state_of(trouble.target_uri, trouble.vm) + " | grep -qw paused",
                        trouble.target_uri, trouble.vm, trouble.target_domain_id);
    case ReasonCode::lost: return destroy_remains(trouble);
    default: return {};
  }
}

}  // namespace actors
