#include "actors/base/text.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "actors/api/protocol.h"
#include "tools/base/text_table.h"
#include "tools/cli/doctor/pool_seen.h"

namespace doctor {

using actors::as_name;
using actors::name_of;
using actors::preflight::Finding;

namespace {

struct Unseen {
  HostId host{};
  std::string why{};
  static void fields(auto& archive, auto& self) { archive("host", self.host)("why", self.why); }
};

/// The output of `nemuri doctor --json`.
struct Diagnosis {
  static constexpr std::string_view kKind = "doctor";
  std::vector<Row> vms{};
  std::vector<std::string> advice{};      ///< about the set-up of the pool
  std::string no_redis{};                 ///< why Redis did not answer; empty: it did
  std::vector<Unseen> unseen{};           ///< the hosts whose libvirt did not answer
  std::map<HostId, std::string> sleep{};  ///< how each host sleeps, for people
  static void fields(auto& archive, auto& self) {
    archive("vms", self.vms)("advice", self.advice)("no_redis", self.no_redis);
    archive("unseen", self.unseen)("sleep", self.sleep);
  }
};

std::string_view word_of(Answer answer) {
  return answer == Answer::unseen ? "?" : name_of(answer);
}

std::string table(const PoolSeen& pool, const std::vector<Row>& rows) {
  tools::TextTable out{{"VM", "ON"}};
  for (const HostSeen& host : pool.hosts)
    out.back().push_back(host.host.text);
  for (const Row& row : rows) {
    out.push_back({as_name(row.name), row.on.text});
    for (const Cell& cell : row.cells)
      out.back().emplace_back(word_of(cell.answer));
  }
  return tools::to_text(std::move(out), tools::kAnyWidth);
}

std::string sleep_modes(const PoolSeen& pool) {
  tools::TextTable out;
  for (const HostSeen& host : pool.hosts)
    if (!host.sleep.empty()) out.push_back({host.host.text, host.sleep});
  return out.empty() ? "" : "\n" + tools::to_text(std::move(out), tools::kAnyWidth);
}

/// A finding, and all migrations that it affects. Many share one finding, so we print it only once.
struct Said {
  Finding finding;
  std::vector<std::string> moves;
};

std::vector<Said> gathered(const std::vector<Row>& rows) {
  std::vector<Said> out;
  std::map<std::pair<actors::preflight::Check, std::string>, std::size_t> places;
  for (const Row& row : rows) {
    for (const Cell& cell : row.cells) {
      for (const Finding& finding : cell.findings) {
        const auto [place, is_new] = places.try_emplace({finding.check, finding.what}, out.size());
        if (is_new) out.push_back({finding, {}});
        out[place->second].moves.push_back(as_name(row.name) + " -> " + cell.host.text);
      }
    }
  }
  std::ranges::stable_sort(out, std::ranges::greater{},
                           [](const Said& said) { return said.finding.severity; });
  return out;
}

std::string moves_of(const Said& said) {
  constexpr std::size_t kMax = 5;
  std::string out;
  for (std::size_t i = 0; i < std::min(said.moves.size(), kMax); ++i)
    out += (i > 0 ? ", " : "") + said.moves[i];
  if (said.moves.size() > kMax) out += fmt::format(" and {} more", said.moves.size() - kMax);
  return out;
}

}  // namespace

std::string as_text(const PoolSeen& pool, const std::vector<Row>& rows) {
  std::string out = rows.empty() ? "No VM runs on the hosts that answered.\n" : table(pool, rows);
  out += sleep_modes(pool);
  for (const std::string& advice : pool.advice)
    out += "\n" + advice + "\n";
  for (const Said& said : gathered(rows))
    out += fmt::format("\n{} ({}): {}\n  {}\n  fix: {}\n", name_of(said.finding.severity),
                       name_of(said.finding.check), moves_of(said), said.finding.what,
                       said.finding.fix);
  for (const Row& row : rows)
    if (row.last_error)
      out += fmt::format("\nlast migration of {}:\n  {}\n", as_name(row.name), *row.last_error);
  for (const HostSeen& host : pool.hosts)
    if (!host.seen())
      out += fmt::format("\n? {}: not checked: {}\n", host.host.text, host.why_unseen);
  if (!pool.why_no_redis.empty())
    out +=
        fmt::format("\n? Redis: {}; so the reports of the agents are missing\n", pool.why_no_redis);
  return out;
}

std::string as_json(const PoolSeen& pool, const std::vector<Row>& rows) {
  Diagnosis out{rows, pool.advice, pool.why_no_redis};
  for (const HostSeen& host : pool.hosts) {
    if (!host.seen()) out.unseen.push_back({host.host, host.why_unseen});
    if (!host.sleep.empty()) out.sleep[host.host] = host.sleep;
  }
  return actors::api::answer_line(out) + "\n";
}

}  // namespace doctor
