// The live page. Each view is a function from the controller's answers to elements, and draw() patches
// the page with its result. Source: design.md §16.

import { byId, element, patch } from "../shared/dom";
import { Address, hostAddress, searchAddress, vmAddress } from "./address";
import type { Pool } from "./answers";
import { Connection } from "./connection";
import { Details } from "./details";
import { hostView } from "./host_view";
import { found, hostList, vmList } from "./lists";
import { overview } from "./overview";
import { badge, type Context, type View } from "./parts";
import { notePower } from "./power";
import { isStale, pageStatus, trouble } from "./trouble";
import { vmView } from "./vm_view";

const kViews = new Map<string, (context: Context) => View>([
  ["vms", vmList],
  ["hosts", hostList],
  ["vm", vmView],
  ["host", hostView],
]);

const connection = new Connection(draw);
const details = new Details(draw);
const search = byId("search") as HTMLInputElement;
let address = new Address(location.hash);
let viewTitle = "";

function drawHeader(pool: Pool | undefined): void {
  const status = pageStatus(connection);
  const poolName = pool && pool.pool !== "default" ? pool.pool : "";
  const warning = status.tone === "trouble" && `⚠ ${status.word}`;
  document.title = [warning, viewTitle, poolName, "nemuri"].filter(Boolean).join(" · ");

  patch(byId("name"), [
    element("a", { href: "#/" }, "nemuri"),
    poolName && ` ${poolName}`,
    pool?.simulated && element("span", { class: "mark" }, "Simulation"),
  ]);
  patch(byId("state"), badge(status));
  const link = (view: string, text: string) =>
    element("a", { href: `#/${view}`, "aria-current": address.view === view && "page" }, text);
  patch(byId("views"), [link("", "Overview"), link("hosts", "Hosts"), link("vms", "VMs")]);
}

function drawView(pool: Pool): void {
  const view = (kViews.get(address.view) ?? overview)({ pool, address, details });
  viewTitle = view.title;
  const key = `${address.view}/${address.name}`; // another view begins with new elements
  patch(byId("view"), element("div", { class: "stack", "data-key": key }, view.content));
  details.refresh(connection.isCurrent);
}

// A fault in a view must not keep the header from showing trouble.
function draw(): void {
  const { pool } = connection;
  patch(byId("trouble"), trouble(connection));
  byId("view").classList.toggle("stale", isStale(connection));
  if (pool && !isStale(connection)) notePower(pool);
  try {
    if (pool && !document.hidden) drawView(pool);
  } finally {
    drawHeader(pool);
  }
}

// Another view begins at its top, and a screen reader begins there, too.
function follow(): void {
  const before = address;
  address = new Address(location.hash);
  const isTyping = document.activeElement === search;
  if (search.value !== address.get("find")) search.value = address.get("find");
  draw();
  if (isTyping || (before.view === address.view && before.name === address.name)) return;
  byId("view").focus({ preventScroll: true });
  scrollTo(0, 0);
}

// The first letter makes an entry in the browser's history, and the next ones replace it.
function onTyping(): void {
  const wanted = searchAddress(search.value);
  if (address.view === "vms") history.replaceState(null, "", wanted);
  else history.pushState(null, "", wanted);
  follow();
}

/** Opens the VM or host of this name, or the only one that was found. */
function openFound(event: Event): void {
  event.preventDefault();
  if (!connection.pool) return;
  const { vms, hosts } = found(connection.pool, search.value);
  const all = [
    ...hosts.map((host) => ({ name: host.name, address: hostAddress(host.name) })),
    ...vms.map((vm) => ({ name: vm.name, address: vmAddress(vm.id) })),
  ];
  const meant = all.length === 1 ? all[0] : all.find((one) => one.name === search.value.trim());
  search.blur();
  if (meant) location.hash = meant.address;
  else byId("view").focus();
}

search.value = address.get("find");
search.addEventListener("input", onTyping);
byId("search-form").addEventListener("submit", openFound);
addEventListener("hashchange", follow);
addEventListener("toggle", draw, { capture: true });
draw();
void connection.run();
