// The top of each view: whether the page is current, and what is wrong in the pool.

import { type Content, element } from "../shared/dom";
import { count, duration, moment } from "../shared/format";
import type { Alert, Pool } from "./answers";
import type { Connection } from "./connection";
import { hasCommand, hostStatus, type Status, subjectLink, vmStatus, withCommands } from "./parts";

/** So many alerts fit on the first screen. */
const kAlertsShown = 4;

/** A host is silent for a while before its alert begins, and the page must not look well meanwhile. */
function poolStatus(pool: Pool): Status {
  const trouble = (word: string): Status => ({ tone: "trouble", sign: "✕", word });
  const hosts = pool.hosts.filter((host) => hostStatus(host, pool).tone === "trouble").length;
  const vms = pool.vms.filter((vm) => vmStatus(vm).tone === "trouble").length;
  if (pool.alerts.length > 0) return trouble(count(pool.alerts.length, "alert"));
  if (pool.state === "not_leading") return trouble("cannot act");
  if (hosts > 0) return trouble(`${count(hosts, "host")} in trouble`);
  if (vms > 0) return trouble(`${count(vms, "VM")} in trouble`);
  if (pool.state !== "leading") return { tone: "changing", sign: "‖", word: "moves nothing now" };
  return { tone: "fine", sign: "●", word: pool.dry_run ? "dry run" : "running" };
}

export function pageStatus({ pool, standby, isSilent }: Connection): Status {
  if (isSilent) return { tone: "trouble", sign: "?", word: "no answer" };
  if (standby) return { tone: "trouble", sign: "?", word: "standby, no data" };
  return pool ? poolStatus(pool) : { tone: "quiet", sign: "○", word: "connecting" };
}

/** True if the figures are not those of now. A controller without Redis gets no samples. */
export function isStale(connection: Connection): boolean {
  return !connection.isCurrent || connection.pool?.state === "not_leading";
}

function notice(tone: string, ...content: Content[]): HTMLElement {
  return element("p", { class: `notice ${tone}` }, content);
}

function connectionNotice({ pool, heardAt, standby, isSilent }: Connection): Content {
  const age = pool && ` All below is from ${moment(heardAt)}, ${duration(Date.now() - heardAt)} ago.`;
  if (isSilent) {
    const advice = " This page returns by itself. If it does not, type `systemctl status nemuri` on the controller.";
    return notice("trouble", element("strong", {}, "nemuri does not answer."), age, withCommands(advice));
  }
  if (!standby) return undefined;
  const advice = "Open the page of the leader, or wait here until this controller takes over.";
  const title = element("strong", {}, "This controller does not lead: ");
  return notice("trouble", title, `${standby.standby}. ${advice}`, age);
}

function stateNotice({ state, why }: Pool): Content {
  if (!why) return undefined;
  const isBlind = state === "not_leading";
  const title = isBlind ? "nemuri cannot act, and the figures below may be old: " : "nemuri moves nothing now: ";
  return notice(isBlind ? "trouble" : "warning", element("strong", {}, title), withCommands(why));
}

function alertList(alerts: Alert[]): HTMLElement {
  const item = (alert: Alert) =>
    element(
      "li",
      {},
      element("strong", {}, subjectLink(alert)),
      `, for ${duration(alert.for_ms)}: `,
      withCommands(hasCommand(alert.text) ? alert.text : `${alert.text}; for more, type \`${alert.command}\``),
    );
  return element("ul", {}, alerts.map(item));
}

function alertBox({ alerts }: Pool): Content {
  if (alerts.length === 0) return undefined;
  const rest = alerts.slice(kAlertsShown);
  return element(
    "section",
    { id: "alerts", class: "notice trouble", "aria-label": "Open alerts" },
    alertList(alerts.slice(0, kAlertsShown)),
    rest.length > 0 && element("details", {}, element("summary", {}, `${rest.length} more`), alertList(rest)),
  );
}

export function trouble(connection: Connection): Content {
  const { pool } = connection;
  return [connectionNotice(connection), pool && alertBox(pool), pool && connection.isCurrent && stateNotice(pool)];
}
