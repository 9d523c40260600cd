// The tables of all VMs and all hosts. They can be searched and sorted.

import { type Content, element } from "../shared/dom";
import { cores, count, duration, gib, number, percent } from "../shared/format";
import { type Column, table } from "../shared/table";
import type { Address } from "./address";
import type { Host, Pool, Vm } from "./answers";
import { powerText } from "./overview";
import {
  badge,
  type Context,
  hostLink,
  hostStatus,
  isOff,
  note,
  remarkOn,
  type View,
  vmLink,
  vmStatus,
  withCommands,
} from "./parts";

const kRowsOnPage = 100;
const kTonesByUrgency = ["trouble", "changing", "quiet", "fine"];

interface SortColumn<Item> extends Column<Item> {
  title: string;
  /** Texts begin with the lowest, and numbers with the highest. None: the column does not sort. */
  value?(item: Item): string | number;
}

const byText = new Intl.Collator("en", { numeric: true });

function compare(one: string | number, other: string | number): number {
  return typeof one === "string" ? byText.compare(one, String(other)) : one - Number(other);
}

/** The rows as they were last shown. They keep that order while somebody points at one of them. */
let shownOrder = { address: "", places: new Map<string, number>() };

function sorted<Item>(items: Item[], keyOf: (item: Item) => string, order: (one: Item, other: Item) => number): Item[] {
  const isInUse =
    document.querySelector("tbody:focus-within") ||
    (matchMedia("(hover)").matches && document.querySelector("tbody:hover"));
  if (isInUse && shownOrder.address === location.hash) {
    const place = (item: Item) => shownOrder.places.get(keyOf(item)) ?? items.length;
    return items.toSorted((one, other) => place(one) - place(other));
  }
  const out = items.toSorted(order);
  shownOrder = { address: location.hash, places: new Map(out.map((item, place) => [keyOf(item), place])) };
  return out;
}

function pager(address: Address, page: number, rows: number): Content {
  if (rows <= kRowsOnPage) return undefined;
  const link = (to: number, text: string) =>
    element("a", { href: address.with({ page: String(to) }), "data-key": text }, text);
  const last = Math.min(page * kRowsOnPage, rows);
  return element(
    "nav",
    { class: "pager", "aria-label": "Pages of the table" },
    `${number((page - 1) * kRowsOnPage + 1)} to ${number(last)} of ${number(rows)}`,
    page > 1 && link(page - 1, "previous"),
    last < rows && link(page + 1, "next"),
  );
}

/** The first column sorts unless the address names another one, and decides between equal rows. */
function sortedTable<Item>(
  label: string,
  address: Address,
  columns: [SortColumn<Item>, ...SortColumn<Item>[]],
  items: Item[],
  keyOf: (item: Item) => string,
): Content {
  const [first] = columns;
  const chosen = columns.find((column) => column.value && column.title === address.get("sort")) ?? first;
  const isReversed = address.get("reverse") !== "";
  const descends = Boolean(chosen.isNumber) !== isReversed;
  const by = (column: SortColumn<Item>, one: Item, other: Item) =>
    compare(column.value?.(one) ?? 0, column.value?.(other) ?? 0);
  const rows = sorted(
    items,
    keyOf,
    (one, other) => (descends ? -1 : 1) * by(chosen, one, other) || by(first, one, other),
  );

  const withLink = (column: SortColumn<Item>): Column<Item> => {
    if (!column.value) return column;
    const isChosen = column === chosen;
    const href = address.with({ sort: column.title, reverse: isChosen && !isReversed ? "1" : "", page: "" });
    const arrow = isChosen && element("span", { "aria-hidden": "true" }, descends ? "\u00a0▼" : "\u00a0▲");
    const direction = descends ? "descending" : "ascending";
    return { ...column, title: element("a", { href }, column.title, arrow), sort: isChosen ? direction : undefined };
  };
  const lastPage = Math.max(1, Math.ceil(rows.length / kRowsOnPage));
  const page = Math.min(Math.max(Number.parseInt(address.get("page"), 10) || 1, 1), lastPage);
  const shown = rows.slice((page - 1) * kRowsOnPage, page * kRowsOnPage);
  return [pager(address, page, rows.length), table(label, columns.map(withLink), shown, keyOf)];
}

function optionalCores(mcores: number | undefined): string {
  return mcores === undefined ? "" : cores(mcores);
}

export function vmTable(address: Address, vms: Vm[]): Content {
  const stateOrder = (vm: Vm) => `${kTonesByUrgency.indexOf(vmStatus(vm).tone)} ${vmStatus(vm).word}`;
  const columns: [SortColumn<Vm>, ...SortColumn<Vm>[]] = [
    { title: "VM", value: (vm) => vm.name, cell: vmLink },
    { title: "State", value: stateOrder, cell: (vm) => badge(vmStatus(vm)) },
    {
      title: "Host",
      value: (vm) => vm.host,
      cell: (vm) => [hostLink(vm.host), vm.target && [" → ", hostLink(vm.target)]],
    },
    { title: "Cores used", isNumber: true, value: (vm) => vm.cpu ?? -1, cell: (vm) => optionalCores(vm.cpu) },
    {
      title: "Cores lacking",
      isNumber: true,
      isMinor: true,
      value: (vm) => vm.wait ?? 0,
      cell: (vm) => optionalCores(vm.wait),
    },
    { title: "GiB", isNumber: true, isMinor: true, value: (vm) => vm.kib, cell: (vm) => vm.kib > 0 && gib(vm.kib) },
    { title: "Note", isMinor: true, cell: (vm) => vm.note && withCommands(vm.note) },
  ];
  return sortedTable("VMs", address, columns, vms, (vm) => vm.id);
}

function hostTable(address: Address, pool: Pool): Content {
  const vmsOn = Map.groupBy(
    pool.vms.filter((vm) => !isOff(vm)),
    (vm) => vm.host,
  );
  const vms = (host: Host) => vmsOn.get(host.name)?.length ?? 0;
  const load = (host: Host) => (host.cpu === undefined ? -1 : host.cpu / host.capacity);
  const stateOrder = (host: Host) => `${kTonesByUrgency.indexOf(hostStatus(host, pool).tone)} ${host.state}`;
  const state = (host: Host) => [
    badge(hostStatus(host, pool)),
    pool.would_sleep.includes(host.name) && ", would sleep",
  ];
  const memory = (host: Host) => host.limit_kib > 0 && `${gib(host.given_kib)} of ${gib(host.limit_kib)}`;
  const columns: [SortColumn<Host>, ...SortColumn<Host>[]] = [
    { title: "Host", value: (host) => host.name, cell: (host) => hostLink(host.name) },
    { title: "State", value: stateOrder, cell: state },
    {
      title: "For",
      isNumber: true,
      isMinor: true,
      value: (host) => host.for_ms,
      cell: (host) => duration(host.for_ms),
    },
    { title: "VMs", isNumber: true, value: vms, cell: (host) => number(vms(host)) },
    { title: "CPU", isNumber: true, value: load, cell: (host) => load(host) >= 0 && percent(load(host), 1) },
    { title: "GiB", isNumber: true, isMinor: true, value: (host) => host.given_kib, cell: memory },
    { title: "Power", isNumber: true, isMinor: true, value: (host) => host.mw ?? -1, cell: powerText },
    { title: "Note", isMinor: true, cell: (host) => host.note && withCommands(host.note) },
  ];
  return sortedTable("Hosts", address, columns, pool.hosts, (host) => host.name);
}

/** The VMs and hosts that have each word of the search in their name or state. A VM also counts by its host. */
export function found(pool: Pool, search: string): { vms: Vm[]; hosts: Host[] } {
  const wanted = search.toLowerCase().split(/\s+/).filter(Boolean);
  const matches = (text: string) => wanted.every((word) => text.toLowerCase().includes(word));
  const isItsUuid = (vm: Vm) => wanted.length === 1 && vm.id === wanted[0];
  const vmWords = (vm: Vm) => `${vm.name} ${vm.host} ${vmStatus(vm).word} ${remarkOn(vm)}`;
  const hostWords = (host: Host) =>
    `${host.name} ${hostStatus(host, pool).word} ${pool.would_sleep.includes(host.name) ? "would sleep" : ""}`;
  return {
    vms: pool.vms.filter((vm) => isItsUuid(vm) || matches(vmWords(vm))),
    hosts: wanted.length > 0 ? pool.hosts.filter((host) => matches(hostWords(host))) : [],
  };
}

export function vmList({ pool, address }: Context): View {
  const search = address.get("find").trim();
  const { vms, hosts } = found(pool, search);
  const heading = search
    ? `${count(vms.length, "VM")} and ${count(hosts.length, "host")} found`
    : count(vms.length, "VM");
  const links = hosts.map((host) => hostLink(host.name));
  const content = [
    element("h1", {}, heading),
    links.length > 0 && element("p", { class: "found" }, links),
    vms.length > 0 && element("div", { class: "card" }, vmTable(address, vms)),
    vms.length + hosts.length === 0 && search && note("The search knows names, hosts, states and whole UUIDs."),
  ];
  return { title: "VMs", content };
}

export function hostList({ pool, address }: Context): View {
  const content = [
    element("h1", {}, count(pool.hosts.length, "host")),
    pool.hosts.length > 0 && element("div", { class: "card" }, hostTable(address, pool)),
  ];
  return { title: "Hosts", content };
}
