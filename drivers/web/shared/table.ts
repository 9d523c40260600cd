// Tables and tiles of figures.

import { type Content, element } from "./dom";

export interface Column<Item> {
  title: Content;
  /** Numbers stand on the right. */
  isNumber?: boolean;
  /** On a phone, the column is left out. */
  isMinor?: boolean;
  sort?: "ascending" | "descending";
  cell(item: Item): Content;
}

function classOf<Item>({ isNumber, isMinor }: Column<Item>): string | undefined {
  return [isNumber && "number", isMinor && "minor"].filter(Boolean).join(" ") || undefined;
}

/** The first column names its row. A table that is too wide scrolls, also by the keys. */
export function table<Item>(
  label: string,
  columns: Column<Item>[],
  items: Item[],
  keyOf?: (item: Item) => string,
): HTMLElement {
  const titles = columns.map((column) =>
    element("th", { scope: "col", class: classOf(column), "aria-sort": column.sort }, column.title),
  );
  const cell = (item: Item, column: Column<Item>, place: number) =>
    place === 0
      ? element("th", { scope: "row" }, column.cell(item))
      : element("td", { class: classOf(column) }, column.cell(item));
  const rows = items.map((item) =>
    element(
      "tr",
      { "data-key": keyOf?.(item) },
      columns.map((column, place) => cell(item, column, place)),
    ),
  );
  return element(
    "div",
    { class: "table", role: "group", "aria-label": label, tabindex: 0 },
    element("table", {}, element("thead", {}, element("tr", {}, titles)), element("tbody", {}, rows)),
  );
}

export interface Tile {
  title: string;
  value: string;
  notes?: (string | false | undefined)[];
}

export function tiles(all: (Tile | false | undefined)[]): HTMLElement {
  const tile = ({ title, value, notes = [] }: Tile) =>
    element(
      "div",
      { class: "card" },
      element("dt", {}, title),
      element("dd", { class: "value" }, value),
      notes.map((note) => note && element("dd", { class: "note" }, note)),
    );
  return element(
    "dl",
    { class: "tiles" },
    all.map((one) => one && tile(one)),
  );
}
