// `nemuri plan` must not say a plain "yes" about a host that has more than running VMs.
#include "tools/cli/plan/sentences.h"

#include <doctest/doctest.h>

namespace sentences_test {

using namespace tools::cli;

PlanSource pool_with_nfs_server() {
  return {.picture = {}, .has_joined = true, .duties = {{{"srv1"}, "NFS"}}};
}

TEST_CASE("sentences: a host with duties or with VMs that are shut off gets no yes to retire") {
  PlanSource source = pool_with_nfs_server();
  source.shut_off = {{{"srv2"}, 2}};
  const auto reply_for = [&](const char* host) { return retirement_of(source, {{{host}}}).text; };
  CHECK(reply_for("srv1").starts_with("The VMs that run fit without srv1."));
  CHECK(reply_for("srv1").ends_with("Other machines also need srv1: NFS."));
  CHECK(reply_for("srv2").ends_with("srv2 also has 2 VMs that are shut off."));
  CHECK(reply_for("srv3").starts_with("Yes, you can retire srv3"));
}

TEST_CASE("sentences: a pool is not said to survive the loss of its storage server") {
  const PlanSource source = pool_with_nfs_server();
  CHECK(survival_of(source, {.hosts = {{{"srv1"}}, {{"srv2"}}}}) ==
        "The VMs of any one host have room on the others. Other machines also need srv1: NFS.");
  CHECK(survival_of(source, {.hosts = {{{"srv2"}}}}).starts_with("The pool survives"));
}

}  // namespace sentences_test
