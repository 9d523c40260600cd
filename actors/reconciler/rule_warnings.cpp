#include "actors/reconciler/rule_warnings.h"

#include <algorithm>

#include "actors/policy/rules.h"

namespace actors {

void RuleWarnings::check() {
  constexpr Duration kEvery{2'000};
  if (context_.now < std::max(check_rules_at_, context_.leads_since + pool_.settings.window))
    return;
  check_rules_at_ = context_.now + kEvery;
  std::vector<Reason> unused = names_without_vm(pool_);
  for (const Reason& why : unused)
    if (std::ranges::count(unused_rules_, why) == 0) context_.report_pool(why);
  unused_rules_ = std::move(unused);
}

}  // namespace actors
