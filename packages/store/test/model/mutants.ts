import { join } from "node:path";
import type { Patch } from "../../../groups/test/plant.ts";

/** A planted bug that the simulation must find. */
export interface Mutant {
  readonly name: string;
  readonly bug: string;
  readonly patches: readonly Patch[];
}

/** The sources that can have planted bugs. */
export const plantable: readonly string[] = ["store", "streams", "transport"].map((name) =>
  join(import.meta.dirname, "..", "..", "..", name, "src", "/"),
);

function mutant(name: string, bug: string, ...edits: (readonly [string, string])[]): Mutant {
  return { name, bug, patches: edits.map(([from, to]) => ({ from, to })) };
}

export const mutants: readonly Mutant[] = [
  // History
  mutant("restore-order", "a restart restores records in another order than they were written", [
    "for (const { header, place } of records) {",
    "for (const { header, place } of records.toSorted((a, b) => a.header.bytes - b.header.bytes)) {",
  ]),
  mutant("torn-write-stays", "a torn write is forgotten in memory and left on the disk", [
    "if (scanned.end < scanned.size) await file.truncate(scanned.end);",
    "",
  ]),
  mutant("torn-items-served", "the items of a torn write are served", [
    "return isIntact ? { header, frames } : undefined;",
    "return { header, frames };",
  ]),
  mutant("no-sync", "items are called durable without a sync", [
    'nameOf(segment), "through")',
    'nameOf(segment), "buffered")',
  ]),
  mutant("no-sync-after-kill", "what a killed process did not sync counts as durable", [
    "await file.sync();\n      this.#synced = [number",
    "this.#synced = [number",
  ]),
  mutant("expired-stay", "expired items stay on the disk and come back", [
    "if (isDropDue && this.#dropped.length > 0) {",
    "if (false) {",
  ]),
  mutant("not-erased", "dropped items are not overwritten", [
    "if (this.#segments.has(segment)) await this.#erase(segment, more);",
    "",
  ]),
  mutant("closed-producer", "a replay misses the items of a producer that came and went", [
    "this.#pollLater(1);",
    "",
  ]),
  mutant("locked-after-close", "a node that closes while it opens a history keeps it locked", [
    "await Promise.all(this.#opening);",
    "",
  ]),
  mutant("never-live", "a replay that starts ahead of its producer is not live", [
    "next.sequence >= live.end;",
    "next.sequence === live.end;",
  ]),
  // Confirmed sends
  mutant("confirmed-early", "a keeper confirms an item before the sync", [
    "if (this.#confirming.has(producer)) this.#history.syncSoon();",
    "this.#confirming.get(producer)?.source.confirm?.({ from: 0, to: sequence + batch.items });",
  ]),
  mutant("one-keeper-for-two", "the confirmation of one keeper is taken for several", [
    "[this.#needed - 1]",
    "[0]",
  ]),
  // Consumer groups
  mutant("throw-acknowledges", "a handler that throws acknowledges its item", [
    'if (outcome === "failed") {',
    "if (false) {",
  ]),
  mutant("poison-blocks", "a poison item never becomes a dead letter", [
    "attempt < this.#settings.attempts",
    "true",
  ]),
  mutant("key-order", "concurrent handlers break the order of a key", [
    "keys === undefined ? undefined : (keys[index] ?? 0)",
    "undefined",
  ]),
  mutant("close-gives-away", "close() gives away an item whose handler is running", [
    "this.#settings.closeTimeoutMs, idle",
    "2_000, idle",
  ]),
  mutant("unreadable-is-done", "an outdated member acknowledges what it cannot read", [
    'return "unreadable";',
    'return "done";',
  ]),
  mutant("stuck-member", "a stuck member holds back the items of other keys", [
    "this.#watchWaiting();",
    "",
  ]),
  mutant("position-ahead", "the stored position passes unfinished items", [
    "[...this.#reader.position, ...unfinished]",
    "[...this.#reader.position]",
  ]),
  mutant("position-forgotten", "a keeper does not store the position of a group", [
    "if (isNews) this.save();",
    "",
  ]),
  mutant("away-is-empty", "a keeper that is away counts as having nothing", [
    "expectedServers: positions.keepers",
    "expectedServers: []",
  ]),
  mutant("not-yet-is-never", "a group passes over items that a keeper is about to store", [
    "now < caughtUpBy &&",
    "false &&",
  ]),
  mutant(
    "run-passed-in-silence",
    "a group passes over a run that its keeper did not know, without a gap",
    ["this.#firstRun = start.earlier.firstRun;", ""],
  ),
  // Views
  mutant("view-version", "a view is lost with a new version of its stream", [
    "codec.id, from.id]",
    "codec.id, from.id, String(from.version)]",
  ]),
  mutant("large-entry", "an entry that is too large freezes the readers of a view", [
    "if (bytes <= itemBytesMax) {",
    "if (true) {",
  ]),
  mutant("view-folds-twice", "a view forgets what its checkpoint contains", [
    "this.#version = copyPosition(version);",
    "",
  ]),
  mutant("stale-reader", "a reader never takes the older state of a new server on a quiet stream", [
    'this.#accept(stale.state, "all")',
    "{}",
  ]),
  // The start of a stream
  mutant("first-items-missed", "a new producer does not wait for the consumers that it knows", [
    "if (this.#haveAllArrived()) return false;",
    "return false;",
  ]),
  mutant("first-items-no-gap", "a waiting consumer misses the first items without a gap", [
    "return waitedMs >= ageMs ? sequence : 0;",
    "return 0;",
  ]),
  mutant("no-own-items", "a node does not consume its own items", [
    "own: options.own ?? true",
    "own: options.own ?? false",
  ]),
  // Filters
  mutant("null-is-not-missing", "a filter for null does not match a missing field", [
    "return value === undefined ? 0 : Number.NaN;",
    "return Number.NaN;",
  ]),
  mutant("own-filter", "a consumer with a filter gets wrong items from its own node", [
    "if (frameKind(frames, 0) === frameKinds.message) {",
    "if (false) {",
  ]),
  mutant("keys-lost-in-silence", "latestBy drops the newest item of a key without saying so", [
    "      this.#lostKeys++;\n",
    "",
  ]),
];
