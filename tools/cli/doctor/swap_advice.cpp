#include <fmt/format.h>

#include <map>

#include "actors/base/text.h"
#include "tools/cli/doctor/host_advice.h"

namespace doctor {

namespace {

using actors::Kib;

constexpr const char* kOnDisk =
    "The memory of guests, with their keys and passwords, lies on that disk, also after they have "
    "left. To encrypt it with a new key at each boot, use an empty partition instead, with this "
    "line in /etc/crypttab: `guestswap /dev/disk/by-id/PARTITION /dev/urandom "
    "swap,cipher=aes-xts-plain64,size=512`. Then put /dev/mapper/guestswap into /etc/fstab.";

// zswap keeps pages of zeros and other small ones off the SSD. A larger pool would take the RAM
// that reclaim is meant to free.
std::string set_up(std::int64_t gib) {
  return fmt::format(
      "  fix: type this there as root, if /var is on a local SSD with {0} GiB free:\n"
      "    fallocate -l {0}G /var/nemuri.swap && chmod 600 /var/nemuri.swap && mkswap "
      "/var/nemuri.swap\n"
      "    echo '/var/nemuri.swap none swap pri={1} 0 0' >>/etc/fstab && swapon -a\n"
      "    printf 'w /sys/module/zswap/parameters/%s - - - - 1\\n' max_pool_percent enabled "
      ">/etc/tmpfiles.d/zswap.conf && systemd-tmpfiles --create zswap.conf\n"
      "  The priority {1} approves this swap for guests. {2}",
      gib, actors::ports::kSwapPriority, kOnDisk);
}

// The text before and after the names of the hosts. None: all is well.
std::optional<std::pair<std::string, std::string>> advice_for(const actors::ports::HostInfo& info) {
  constexpr Kib kGib{1 << 20};
  const std::string lacks = "`memory.reclaim` has no swap on:";
  const auto& swap = info.facts->swap;
  if (!swap) return {{lacks, "  fix: upgrade nemuri-agent there"}};
  if (swap->fault)
    return {{lacks, "  why: " + actors::clean(*swap->fault) +
                        "\n  fix: repair that, or give the priority to swap on a local SSD; "
                        "memory.md says what to do if Linux takes an SSD for a rotating disk"}};
  const Kib huge_pages =
      actors::ports::layout_of(&info).value_or(actors::ports::MemoryLayout{}).huge_pages();
  const Kib advised = actors::ports::advised_swap(std::max(info.memory - huge_pages, Kib{1}));
  const std::int64_t gib = (advised.count + kGib.count - 1) / kGib.count;
  if (swap->size == Kib{}) return {{lacks, set_up(gib)}};
  if (swap->size < advised / 4)
    return {{"`memory.reclaim` has little swap on:",
             fmt::format("  fix: enlarge it to {} GiB, so that more VMs fit", gib)}};
  return std::nullopt;
}

}  // namespace

std::vector<std::string> advice_on_swap(const PoolSeen& pool) {
  std::map<std::pair<std::string, std::string>, std::string> hosts_by_advice;
  std::string unencrypted;
  for (const HostSeen& host : pool.hosts) {
    if (!host.info || !host.info->facts) continue;
    if (const auto advice = advice_for(*host.info))
      hosts_by_advice[*advice] += " " + host.host.text;
    const auto& swap = host.info->facts->swap;
    if (swap && swap->size > Kib{} && !swap->is_encrypted) unencrypted += " " + host.host.text;
  }
  std::vector<std::string> out;
  out.reserve(hosts_by_advice.size() + 1);
  for (const auto& [advice, hosts] : hosts_by_advice)
    out.push_back(advice.first + hosts + '\n' + advice.second);
  if (!unencrypted.empty())
    out.push_back("Some swap is not encrypted on:" + unencrypted + "\n  " + kOnDisk +
                  " Encrypt or remove all other swap, too: Linux goes on there when the approved "
                  "one is full.");
  return out;
}

}  // namespace doctor
