// Compares the present lines with the released ones. README.md explains the rules.
import { type Lines, step } from "./lines.ts";

/** How a sender knows that the other end understands a new kind of message, or another new alternative. */
type Gate =
  /** It is sent only on links with at least this version of the protocol. */
  | { readonly protocol: string; readonly version: number }
  /** It is written only once the store has reached this level. */
  | { readonly level: number };

/** What the code of the last release does with a part of the wire. Its schemas allow more, for the sake of older nodes. */
interface Usage {
  readonly lastRelease: "always sends it" | "does not use it";
}

/** Gates and usages, by the key of the line that they allow. */
export type Gates = Readonly<Record<string, Gate | Usage>>;

/** Says what would keep the present code from working with released data or released nodes. */
export function findBreaks(released: Lines, present: Lines, gates: Gates): string[] {
  const promised = followRenames(released, present);
  const breaks: string[] = [];
  for (const [key, text] of promised) {
    const now = present.get(key);
    if (now === text || isSuperseded(key, present)) continue;
    const parent = parentOf(key);
    const gate = gates[key];
    if (gate !== undefined && "lastRelease" in gate) {
      const objection = objectToUsage(key, gate, promised, now);
      if (objection !== undefined) breaks.push(`${key} ${objection}`);
    } else if (now !== undefined)
      breaks.push(
        `${key} has changed. ${remedyFor(key, promised)}\n  released: ${text}\n  now:      ${now}`,
      );
    else if (parent === undefined || present.has(parent))
      breaks.push(`${key} is gone. ${remedyFor(key, promised)}`);
  }
  for (const key of present.keys()) {
    const objection = promised.has(key) ? undefined : objectTo(key, promised, present, gates);
    if (objection !== undefined) breaks.push(`${key} is new, ${objection}`);
  }
  for (const [key, gate] of Object.entries(gates)) {
    if ("lastRelease" in gate) {
      if (!promised.has(key) || promised.get(key) === present.get(key))
        breaks.push(`gates.ts names "${key}", which is not a released line that has changed.`);
    } else if (!present.has(key))
      breaks.push(`gates.ts names "${key}", which is not in the report.`);
  }
  return breaks;
}

function remedyFor(key: string, released: Lines): string {
  if (/^(operation|kind) /.test(key))
    return "Keep the released operation, and add one with another name and `since` a new level.";
  if (/^(layout|stored) /.test(key))
    return "Keep the released layout, and add a new one behind a new marker, level or protocol version.";
  if (isOnlySent(key, released))
    return "Restore it. If the last release always sends it, or does not use it, say that in gates.ts instead.";
  return "Restore it. What released nodes read can only gain optional fields and gated kinds.";
}

/** Says why a usage does not justify the change of a released line, if it does not. */
function objectToUsage(
  key: string,
  { lastRelease }: Usage,
  released: Lines,
  now: string | undefined,
): string | undefined {
  if (!isOnlySent(key, released))
    return "may be stored, and stored data outlives its release. Restore it.";
  const text = released.get(key) ?? "";
  if (lastRelease === "always sends it") {
    if (text === `optional ${now}`) return undefined;
    return `may become required, but nothing else.\n  released: ${text}\n  now:      ${now ?? "gone"}`;
  }
  if (now !== undefined) return "may go, but it must not change.";
  const isField = parentOf(key) !== undefined && !isAlternative(key);
  if (isField && !text.startsWith("optional ")) return "is gone, but released code requires it.";
  return undefined;
}

/** True for the lines of the diagnostics, and of the messages of protocols. Other messages, such as invites, are stored. */
function isOnlySent(key: string, released: Lines): boolean {
  const [format = ""] = key.split(step);
  if (/^(section|action|protocol) /.test(format)) return true;
  const use = `${format.replace(/^message /, "messages ")} up to `;
  return [...released].some(([name, text]) => name.startsWith("protocol ") && text.startsWith(use));
}

/** Says what is wrong with a new line, if anything. */
function objectTo(key: string, released: Lines, present: Lines, gates: Gates): string | undefined {
  const text = present.get(key) ?? "";
  const parent = parentOf(key);
  if (parent === undefined) {
    const level = highest("level ", released);
    const since = Number(/^since (\d+)$/.exec(text)?.[1]);
    if (!key.startsWith("kind ") || (since > level && present.has(`level ${since}`)))
      return undefined;
    return `but level ${level} is released. Give it \`since: ${level + 1}\`, and raise \`latestLevel\` to that.`;
  }
  const parentText = released.get(parent);
  if (parentText === undefined) return undefined; // released code never sees a part of something new
  if (isAlternative(key)) return objectToGate(gates[key], released, present);
  if (parentText.includes("strict_object")) return "but released code refuses unknown fields here.";
  if (text.startsWith("optional ")) return undefined;
  return "and required, but released code does not write it. Make it an optional field with a name.";
}

function objectToGate(
  gate: Gate | Usage | undefined,
  released: Lines,
  present: Lines,
): string | undefined {
  if (gate === undefined || "lastRelease" in gate)
    return "and released code refuses it. Put it behind a new version of the protocol or a new level, and say so in gates.ts.";
  const [prefix, number] =
    "level" in gate ? ["level ", gate.level] : [`protocol ${gate.protocol} version `, gate.version];
  if (!present.has(prefix + number)) return `but its gate, ${prefix}${number}, does not exist.`;
  if (number <= highest(prefix, released)) return `but its gate, ${prefix}${number}, is released.`;
  return undefined;
}

/** A writer gives only its latest version. The frozen data shows that the earlier versions still open. */
function isSuperseded(key: string, present: Lines): boolean {
  const [, prefix, version] = /^(stored .* version )(\d+)$/.exec(key) ?? [];
  return prefix !== undefined && highest(prefix, present) > Number(version);
}

/** The highest number that follows a prefix in a key, or 0. */
function highest(prefix: string, lines: Lines): number {
  const keys = [...lines.keys()].filter((key) => key.startsWith(prefix));
  return Math.max(0, ...keys.map((key) => Number.parseInt(key.slice(prefix.length), 10)));
}

function isAlternative(key: string): boolean {
  return key.startsWith(`${step}<`, key.lastIndexOf(step));
}

function parentOf(key: string): string | undefined {
  const at = key.lastIndexOf(step);
  return at < 0 ? undefined : key.slice(0, at);
}

/** The name of a constant or a type is in no bytes. So one that is gone may live on, unchanged, under a new name. */
function followRenames(released: Lines, present: Lines): Lines {
  const onlyIn = (lines: Lines, other: Lines): string[] =>
    [...lines.keys()].filter(
      (key) =>
        /^(layout|schema|type|constant) /.test(key) && !key.includes(step) && !other.has(key),
    );
  const result = new Map(released);
  const newNames = new Set(onlyIn(present, released));
  for (const name of onlyIn(released, present)) {
    const own = [...released]
      .filter(([key]) => (key + step).startsWith(name + step))
      .map(([key, text]) => ({ path: key.slice(name.length), text }));
    const newName = [...newNames].find((candidate) =>
      own.every(({ path, text }) => present.get(candidate + path) === text),
    );
    if (newName === undefined) continue;
    newNames.delete(newName);
    for (const { path, text } of own) result.set(newName + path, text).delete(name + path);
  }
  return result;
}
