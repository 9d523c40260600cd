// The list of what nemuri did, and why: a row for each move, and for each other line of the tail.

import { type Content, element } from "../shared/dom";
import { moment } from "../shared/format";
import type { Activity, Move, Pool, Vm } from "./answers";
import { hostLink, note, subjectLink, withCommands, words } from "./parts";

function moveSummary({ source, target, state }: Move): Content {
  const from = hostLink(source);
  const way = target ? [from, " → ", hostLink(target)] : ["from ", from];
  const summaries: Record<Move["state"], Content> = {
    waiting: ["waits to move ", way],
    moving: ["is moving ", way],
    stranded: ["is stranded on its way ", way],
    moved: ["moved ", way],
    stayed: ["stayed on ", from],
    gone: ["ended on its way ", way],
  };
  return summaries[state];
}

/** The page's words for those states of the tail that it names otherwise. */
const kStateWords: Record<string, string> = {
  gone: "not running",
  unmanaged: "not movable",
  unknown: "found",
  suspending: "falling asleep",
  unreachable: "does not answer",
  switched_off: "off, not by nemuri",
};

function changeSummary({ from, to }: Activity): Content {
  if (to === "simulated") return "in the dry run";
  const word = (state: string) => kStateWords[state] ?? words(state);
  return from !== to && `${word(from)} → ${word(to)}`;
}

/** The tail has no end of a move if the VM has ended while no controller ran. */
function withLateEnd(move: Move, vm: Vm | undefined): Move {
  const isOpen = ["waiting", "moving", "stranded"].includes(move.state);
  const runs = vm && vm.state !== "shut_off";
  return isOpen && !runs ? { ...move, state: "gone", last: "how it ended is not recorded" } : move;
}

function row(activity: Activity, pool: Pool): HTMLElement {
  const vm = activity.move && pool.vms.find((one) => one.id === activity.id);
  const move = activity.move && withLateEnd(activity.move, vm);
  const progress = move?.state === "moving" && vm?.note;
  const more = [move?.method, progress || move?.last].filter(Boolean).join("; ");
  return element(
    "li",
    { class: move?.state, "data-key": `${activity.at_ms} ${activity.id}` },
    element("time", { class: "note" }, moment(activity.at_ms)),
    element(
      "p",
      {},
      element("strong", {}, subjectLink(activity)),
      " ",
      move ? moveSummary(move) : changeSummary(activity),
    ),
    element("p", { class: "why" }, withCommands(activity.text)),
    more && note(withCommands(more)),
  );
}

/** Shows the newest ones, and hides the rest behind a switch. */
export function activityList(activities: Activity[], shown: number, pool: Pool): Content {
  if (activities.length === 0) return note("Nothing has happened in this time.");
  const list = (some: Activity[]) =>
    element(
      "ol",
      { class: "activities" },
      some.map((activity) => row(activity, pool)),
    );
  const rest = activities.slice(shown);
  const isOpen = document.querySelector("details.earlier[open]") !== null; // closed rows would cost CPU for nothing
  return [
    list(activities.slice(0, shown)),
    rest.length > 0 &&
      element("details", { class: "earlier" }, element("summary", {}, `${rest.length} earlier`), isOpen && list(rest)),
  ];
}
