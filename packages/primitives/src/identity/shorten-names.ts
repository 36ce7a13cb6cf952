/**
 * Maps each name to a form of at most `lengthMax` characters, such that different names stay different. A long name
 * loses its middle, because the hosts of a cloud differ at their end. Names that would then look the same show where
 * they differ, or else get a number. Only a limit that has no room for that number is exceeded.
 */
export function shortenNames(names: Iterable<string>, lengthMax: number): Map<string, string> {
  const shortened = new Map<string, string>();
  const alike = new Map<string, string[]>();
  for (const name of [...new Set(names)].sort()) {
    const letters = [...name];
    if (letters.length <= lengthMax) {
      shortened.set(name, name);
      continue;
    }
    const form = withoutMiddle(letters, lengthMax);
    const group = alike.get(form) ?? [];
    group.push(name);
    alike.set(form, group);
  }
  const taken = new Set(shortened.keys());
  for (const [form, group] of alike) {
    const shared = sharedLength(group);
    let number = 1;
    for (const name of group) {
      const letters = [...name];
      let short = group.length === 1 ? form : around(letters, shared, lengthMax);
      while (taken.has(short)) {
        const mark = `~${++number}`;
        short = withoutMiddle(letters, lengthMax - mark.length) + mark;
      }
      taken.add(short);
      shortened.set(name, short);
    }
  }
  return shortened;
}

function withoutMiddle(letters: readonly string[], length: number): string {
  const kept = Math.max(0, length - 1);
  const head = Math.floor(kept / 2);
  return [...letters.slice(0, head), "…", ...letters.slice(letters.length - kept + head)].join("");
}

/** Keeps the start of a name, and the letters around a position in its middle. */
function around(letters: readonly string[], position: number, length: number): string {
  const kept = length - 2;
  if (kept < 1) return withoutMiddle(letters, length);
  const head = Math.floor(kept / 3);
  const from = Math.max(head, position - Math.floor((kept - head) / 2));
  return [...letters.slice(0, head), "…", ...letters.slice(from, from + kept - head), "…"].join("");
}

/** The number of letters with which all names of a sorted list begin. */
function sharedLength(sorted: readonly string[]): number {
  const first = [...(sorted[0] ?? "")];
  const last = [...(sorted.at(-1) ?? "")];
  const differing = first.findIndex((letter, at) => letter !== last[at]);
  return differing === -1 ? first.length : differing;
}
