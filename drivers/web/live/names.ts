// Shortens long names only where they do not differ.

/** Names up to this length fit everywhere. */
const kShortEnough = 16;

/** The parts of a name, each with the dot, dash or underscore before it. */
function partsOf(name: string): string[] {
  return name.split(/(?=[.\-_])/);
}

/** How many parts all names share at their beginning. Each name keeps at least one part. */
function sharedParts(names: string[][]): number {
  const [first = []] = names;
  const isShared = (place: number) => names.every((parts) => place + 1 < parts.length && parts[place] === first[place]);
  let shared = 0;
  while (isShared(shared)) shared += 1;
  return shared;
}

/**
 * Returns a function that shortens each of these names. It drops the end that all of them share, such
 * as a domain. If they are still long, it also drops their shared beginning.
 */
export function shortener(names: string[]): (name: string) => string {
  const isLong = (name: string) => name.length > kShortEnough;
  if (new Set(names).size < 2 || !names.some(isLong)) return (name) => name;

  const sharedEnd = sharedParts(names.map((name) => partsOf(name).reverse()));
  const withoutEnd = (name: string) => partsOf(name).slice(0, sharedEnd > 0 ? -sharedEnd : undefined);
  const isStillLong = names.some((name) => isLong(withoutEnd(name).join("")));
  const sharedBeginning = isStillLong ? sharedParts(names.map(withoutEnd)) : 0;
  return (name) => {
    const kept = withoutEnd(name).slice(sharedBeginning).join("");
    return `${sharedBeginning > 0 ? "…" : ""}${kept}${sharedEnd > 0 ? "…" : ""}`;
  };
}
