#include "actors/settings.h"

#include <fnmatch.h>

#include <algorithm>

#include "actors/ports/facts.h"

namespace actors {

bool is_named(const std::vector<std::string>& patterns, const std::string& name,
              const std::vector<std::string>& labels) {
  return std::ranges::any_of(patterns, [&](const std::string& pattern) {
    const auto fits = [&](const std::string& word) {
      const bool is_uuid = pattern.size() == word.size() && VmId::parse(word);
      return fnmatch(pattern.c_str(), word.c_str(), is_uuid ? FNM_CASEFOLD : 0) == 0;
    };
    return fits(name) || std::ranges::any_of(labels, fits);
  });
}

bool never_sleeps(const HostPlan& plan, const PowerSettings& settings) {
  return is_named(settings.never_sleep, plan.name.text, plan.labels);
}

std::string libvirt_uri(const Settings& settings, const HostPlan& plan,
                        const std::string& address) {
  if (!plan.libvirt_uri.empty()) return plan.libvirt_uri;
  constexpr std::string_view kPlace = "ADDRESS";
  std::string uri = settings.libvirt_uri;
  if (const auto at = uri.find(kPlace); at != uri.npos)
    uri.replace(at, kPlace.size(), ports::in_uri(address));
  return uri;
}

}  // namespace actors
