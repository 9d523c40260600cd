#!/bin/sh
# Fails when a folder includes what it may not know, or reads time or chance other than through a
# port. A ctest runs it as `layers`.  Usage: tools/check_layers.sh [SOURCE_DIR]
set -u
cd "${1:-.}" || exit 2
bad=0

forbid() {  # forbid DIR REGEX WHY [EXCEPT-REGEX]
  [ -d "$1" ] || return 0
  if grep -rnE --include='*.h' --include='*.cpp' "$2" "$1" | grep -vE "${4:-^$}"; then
    echo "  ^ $1: $3" >&2
    bad=1
  fi
}

forbid reactor '#include "(actors|drivers|tools)/' 'the loop knows nothing of VMs'
forbid actors '#include "(drivers|tools)/' 'actors reach the world through actors/ports'
forbid actors '#include <(uv|hiredis|libvirt|curl|spdlog)' 'no I/O in actors'
forbid actors '#include "reactor/' 'actors run on any scheduler, and read no files' \
  '"reactor/(cached_map|fingerprint|invariant|overloaded|result|scheduler|time)\.h"'

# Each room of the actors, from the ground up, and those it may look into besides itself, the ports
# and the settings.
room() {  # room NAME [ROOM...]
  name=$1
  shift
  forbid "actors/$name" '#include "actors/[a-z0-9_]+/' "this room may look into these only: ports $*" \
    "\"actors/($(echo "$name" base ports "$@" | tr ' ' '|'))/"
}
forbid actors/base '#include "actors/' 'the base knows no port and no actor' '"actors/base/'
forbid actors/ports '#include "actors/' 'ports know no actor' '"actors/(base|ports)/'
forbid actors '#include "actors/[a-z0-9_]+/' 'the settings know no room' '^actors/[a-z]+/|"actors/(base|ports)/'
room agent
room memory
room history
room inventory
room messages history inventory
room vm
room host memory history messages
room migration memory inventory
room repair inventory messages
below='memory history inventory messages vm host migration repair'
room pool "$below"
room policy "$below" pool
room reconciler "$below" pool policy
room energy "$below" pool
room api "$below"
room controller "$below" pool policy reconciler energy api
room views "$below" pool policy reconciler energy api controller
room commands "$below" pool policy reconciler api views
room broker "$below" pool policy controller commands
# Only one class tells each kind of actor, so that no change misses the tail or an index.
forbid actors/reconciler '(actor|vm|admission|migration)\.on\(context_' 'use Vms::tell() or Migrations::tell()' \
  '^actors/reconciler/(vms|migrations)\.cpp:'
forbid drivers '#include "actors/' 'drivers see actors/ports and settings only' \
  '"actors/(base/|ports/|agent/|api/protocol)|drivers/(config|settings\.h|sim/scenario).*"actors/'
forbid drivers '#include "tools/' 'tools use drivers, not the other way round'
# Each program may use those before it.
before=
for program in base agent sim daemon cli dev; do
  before="$before${before:+|}$program"
  forbid tools/$program '#include "tools/' "this program may use only: $before" "\"tools/($before)/"
done
forbid tools/sim/experiments '#include "(drivers|tools)/' 'experiments know models, and nobody who asks for them' \
  '"(drivers/sim|tools/sim/experiments)/'
forbid tools/sim/plan '#include "(drivers|tools)/' 'a plan comes from a picture, not from real hosts' \
  '"(drivers/sim|tools/sim/(experiments|plan))/'
forbid tools/sim/planners '#include "(drivers|tools)/' 'planners see what a policy sees, and no models' '"(tools/sim/planners|drivers/os)/'
forbid . '#include <(CLI|spdlog)/' 'slow to compile: use tools/cli/command_line or drivers/os/log.h' \
  '^./(tools/(agent|cli)/command_line/|drivers/os/log.cpp|tests/|build)'
forbid tools/agent '#include "drivers/' 'an agent loads no more than it needs' \
  '"drivers/(redis/|xml/|pki/|net/|os/|member\.h|libvirt_objects\.h|job_lock\.h|pause_mark\.h)'
for driver in redis archive libvirt gateway local power energy web os config xml yaml pki net http openstack; do
  forbid drivers/$driver '#include "drivers/' \
    'drivers do not know one another (xml, yaml and pki are pure, os runs commands, net and http connect)' \
    "\"drivers/($driver/|settings\.h|libvirt_objects\.h|job_lock\.h|pause_mark\.h|member\.h|xml/|yaml/|pki/|os/|net/|http/)"
done
# Comments cite pages of docs/ and their sections: "libvirt.md §2".
cited=$(mktemp)
grep -rhoE --include='*.h' --include='*.cpp' '[a-z-]+\.md( §[0-9]+)?' actors drivers reactor tools | sort -u >"$cited"
while read -r page section; do
  { [ -e "docs/$page" ] && { [ -z "$section" ] || grep -q "^## ${section#§}\." "docs/$page"; }; } ||
    { echo "cited, and not in docs: $page $section" >&2; bad=1; }
done <"$cited"
rm -f "$cited"
forbid actors '(system|steady|high_resolution)_clock|time\(nullptr\)|gettimeofday' 'be handed an Instant'
forbid actors 'std::rand|random_device|_distribution|std::this_thread|std::thread' 'not deterministic'
forbid actors '[Oo]pen[Ss]tack|[Nn]ova|Keystone' 'actors know a cloud only through its port'
forbid actors '[Cc]loud' 'decide by Host::limits; only the files that plug the cloud in may name it' \
  '^actors/([a-z]+/cloud|ports/migrator|messages/|controller/|reconciler/(reconciler|state)|pool/pool.h|policy/filters)|#include'
forbid actors 'unordered_(map|set)' 'its order differs from run to run: use map or a sorted vector'
forbid actors '(^|[^_[:alnum:]])(float|double)([^_[:alnum:]]|$)' 'integers only: mcores, KiB, ms' \
  ':[0-9]+: *//'
exit $bad
