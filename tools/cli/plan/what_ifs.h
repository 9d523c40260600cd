// The options of `nemuri plan` that correct or change the picture: --watts, --add-host and --fit.
// Each function checks its text even without a picture, so that a fault shows before the watch.
#pragma once

#include "reactor/result.h"
#include "tools/sim/plan/capacity.h"

namespace tools::cli {

/// `--watts [HOSTS=]IDLE,FULL[,OFF]`
struct WattsOption {
  std::string hosts = "*";  ///< a name or label, with * and ?
  std::int64_t idle_mw = 0, full_mw = 0;
  std::optional<std::int64_t> off_mw{};
};
/// `--add-host` and `--fit`: the name of a host or VM, sizes such as memory=8GiB, or both.
struct SizeOption {
  std::string like{};
  std::int64_t cores = 0;  ///< or vCPUs; 0: not given
  actors::Kib memory{};
  std::int64_t idle_mw = 0, full_mw = 0;
};

// Errors of all functions: malformed for a wrong text, refused for a name that the picture lacks.
reactor::Result<WattsOption> parse_watts(const std::string& text);
reactor::Result<SizeOption> parse_new_host(const std::string& text);
reactor::Result<SizeOption> parse_new_vm(const std::string& text);

/// Returns the hosts that match these names, labels or patterns. One that matches no host is an
/// error, because it is probably a typo.
reactor::Result<std::vector<actors::HostId>> hosts_called(const planning::Picture& picture,
                                                          const std::vector<std::string>& patterns,
                                                          std::string_view option);
reactor::Result<reactor::Unit> correct_watts(planning::Picture& picture, const WattsOption& given);
/// Returns the new host for people: "new1, with 32 cores and 256 GiB like srv3".
reactor::Result<std::string> add_new_host(planning::Picture& picture, const SizeOption& size);
reactor::Result<planning::NewVm> size_of_new_vm(const planning::Picture& picture,
                                                const SizeOption& size);

}  // namespace tools::cli
