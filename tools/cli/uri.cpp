#include "tools/cli/uri.h"

#include <fmt/format.h>

#include <cctype>
#include <cstdio>
#include <filesystem>

#include "drivers/settings.h"
#include "tools/base/command.h"
#include "tools/base/find_pool.h"

namespace tools::cli {

namespace {

std::string percent_encoded(std::string_view path) {
  constexpr std::string_view kPlain = "/-._~";
  std::string out;
  for (const char c : path) {
    const auto byte = static_cast<unsigned char>(c);
    if (std::isalnum(byte) != 0 || kPlain.contains(c))
      out += c;
    else
      out += fmt::format("%{:02X}", byte);
  }
  return out;
}

}  // namespace

// The local address names no transport. Terraform's provider 0.9 refuses qemu+unix, and
// virt-manager takes it for a remote host. Over SSH, libvirt heeds `socket` only with netcat.
int print_uri(const UriOptions& options) {
  const char* end = options.read_only ? drivers::kMonitorSocketEnd : drivers::kLibvirtSocketEnd;
  const auto socket = std::filesystem::absolute(options.socket + end);
  if (simulated_pool(socket.parent_path()))
    return fail("uri",
                "this pool is a simulation, and its hosts have no libvirt; `nemuri vm list` shows "
                "its VMs");
  const std::string path = percent_encoded(socket.native());
  const std::string uri =
      options.ssh.empty()
          ? fmt::format("qemu:///system?socket={}", path)
          : fmt::format("qemu+ssh://{}/system?socket={}&proxy=netcat", options.ssh, path);
  return std::puts(uri.c_str()) < 0 ? kFailed : 0;
}

}  // namespace tools::cli
