// The address of a view is the part of the URL after "#", such as "#/vm/web1?period=week". All that a
// viewer chooses is in it, so each choice is a link, and survives a reload.

export class Address {
  /** "", "vms", "hosts", "vm" or "host". */
  readonly view: string;
  /** The VM or host of the view. */
  readonly name: string;
  readonly #path: string;
  readonly #choices: URLSearchParams;

  constructor(hash: string) {
    const url = new URL(hash.replace(/^#\/*/, "/"), "http://page");
    const [, view = "", name = ""] = url.pathname.split("/");
    this.view = view;
    this.name = new URLSearchParams(`name=${name.replaceAll("+", "%2B")}`).get("name") ?? ""; // this never throws
    this.#path = url.pathname;
    this.#choices = url.searchParams;
  }

  get(choice: string): string {
    return this.#choices.get(choice) ?? "";
  }

  /** The link to this view with other choices. An empty text removes a choice. */
  with(changes: Record<string, string>): string {
    const choices = Object.entries({ ...Object.fromEntries(this.#choices), ...changes });
    const query = new URLSearchParams(choices.filter(([, value]) => value)).toString();
    return `#${this.#path}${query ? "?" : ""}${query}`;
  }
}

export function vmAddress(id: string): string {
  return `#/vm/${encodeURIComponent(id)}`;
}

export function hostAddress(name: string): string {
  return `#/host/${encodeURIComponent(name)}`;
}

export function searchAddress(text: string): string {
  return new Address("#/vms").with({ find: text });
}
