import { join } from "node:path";
import type { Patch } from "../../../../groups/test/plant.ts";
import type { Plan, Role } from "./plan.ts";

/** A planted bug that the simulation must find. */
export interface Mutant {
  readonly name: string;
  readonly bug: string;
  readonly patches: readonly Patch[];
  /** Chooses the stories that have the roles which the bug concerns. Default: all. */
  readonly needs?: (plan: Plan) => boolean;
  /** The first seed to try, for a bug that shows rarely. Default: 1. */
  readonly seed?: number;
}

/** The sources that can have planted bugs. */
export const plantable: readonly string[] = ["store", "streams", "transport"].map((name) =>
  join(import.meta.dirname, "..", "..", "..", "..", name, "src", "/"),
);

/** The seeds that stand for the directed scenarios in scenarios.ts, which must not be loaded before a bug is planted. */
export const scenarioSeeds = { earlierRunHeldBack: 900_000_001, runOfUnknownKeeper: 900_000_002 };

function mutant(
  name: string,
  bug: string,
  [from, to, alsoFrom, alsoTo = ""]: readonly [string, string, string?, string?],
  search?: Pick<Mutant, "needs" | "seed">,
): Mutant {
  const also = alsoFrom === undefined ? [] : [{ from: alsoFrom, to: alsoTo }];
  return { name, bug, patches: [{ from, to }, ...also], ...search };
}

/** Chooses the stories with such a role. */
function having(isWanted: (role: Role, plan: Plan) => boolean): Pick<Mutant, "needs"> {
  const needs = (plan: Plan): boolean =>
    plan.processes.some(({ roles }) => roles.some((role) => isWanted(role, plan)));
  return { needs };
}

const isWaiting = (role: Role): boolean => role.is === "consumer" && role.afterMs === 0;
const hasShortQueue = having(
  (role) => role.is === "producer" && role.burstMax >= 10 && role.lag.itemsMax === 4,
);

const where = {
  twoKeepers: having((role) => role.is === "producer" && role.confirm === 2),
  twoHistories: having(
    (role, { processes }) =>
      role.is === "member" &&
      role.group === "durable" &&
      processes.flatMap(({ roles }) => roles).filter(({ is }) => is === "keeper").length > 1,
  ),
  restartingKeeper: {
    needs: (plan: Plan) => {
      const roles = plan.processes.flatMap((process) => process.roles);
      const keepers = roles.filter((role) => role.is === "keeper");
      return (
        plan.faultEveryMs < 1_000 &&
        plan.weather !== "calm" &&
        roles.some((role) => role.is === "producer" && role.confirm > 0) &&
        keepers.length === 1 &&
        keepers.every(({ limits }) => Object.keys(limits).length === 0)
      );
    },
  },
  memoryKeeper: having((role) => role.is === "keeper" && !role.isDurable && !role.isOwn),
  member: having((role) => role.is === "member"),
  faultyMember: having((role) => role.is === "member" && role.isFaulty),
  durableGroup: having(
    (role, { weather }) => role.is === "member" && role.group === "durable" && weather === "faults",
  ),
  deployedGroup: having(
    (role, { weather }) => role.is === "member" && role.group === "live" && weather === "deploys",
  ),
  takingTurns: {
    needs: (plan: Plan) => {
      const roles = plan.processes.flatMap((process) => process.roles);
      const keepers = roles.filter((role) => role.is === "keeper");
      return (
        plan.faultEveryMs < 1_000 &&
        plan.weather !== "calm" &&
        roles.some((role) => role.is === "member" && role.group === "durable") &&
        keepers.length === 2 &&
        keepers.every(({ isDurable, limits }) => isDurable && Object.keys(limits).length === 0)
      );
    },
  },
  blackout: { needs: (plan: Plan) => plan.endsInBlackout && plan.ageMs === undefined },
  view: having((role) => role.is === "view"),
  waiting: having(isWaiting),
  calmWaiting: having((role, { weather }) => isWaiting(role) && weather === "calm"),
  filter: having((role) => role.is === "consumer" && role.selects === "filter"),
  manyKeys: having(
    (role, plan) =>
      role.is === "consumer" &&
      role.selects === "latest-by" &&
      isWaiting(role) &&
      plan.weather === "calm" &&
      hasShortQueue.needs?.(plan) === true,
  ),
};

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
  // Confirmed sends
  mutant("confirmed-early", "a keeper confirms an item before the sync", [
    "if (this.#confirming.has(producer)) this.#history.syncSoon();",
    "this.#confirming.get(producer)?.source.confirm?.({ from: 0, to: sequence + batch.items });",
  ]),
  mutant(
    "one-keeper-for-two",
    "the confirmation of one keeper is taken for several",
    ["[this.#needed - 1]", "[0]"],
    where.twoKeepers,
  ),
  mutant(
    "memory-confirms",
    "a history in memory confirms items",
    [
      "this.#history.syncSoon();",
      "this.#history.syncSoon();\nif (!this.#isDurable) this.#confirming.get(producer)?.source.confirm?.({ from: 0, to: sequence + batch.items });",
      "keeps: this.#isDurable,",
      "keeps: true,",
    ],
    where.memoryKeeper,
  ),
  mutant("confirmed-on-send", "a send with `confirm` resolves when its item is handed over", [
    "return confirmations?.add(sequence, item, signal) ?? sent;",
    "return sent;",
  ]),
  mutant("status-says-durable", "the status counts items as durable before they are synced", [
    "this.#isDurable ? blocks.storedItems : 0",
    "this.#isDurable ? blocks.items : 0",
  ]),
  mutant(
    "away-is-not-retained",
    "a replay takes the items of an absent keeper for lost",
    [
      "const haveAllAnswered = holdings.isFresh(since) && !lacksKeeper;",
      "const haveAllAnswered = true;",
      "keeperReturnMs: options.tuning?.gapTimeoutMs ?? keeperReturnMsDefault,",
      "",
    ],
    where.restartingKeeper,
  ),
  // Consumer groups
  mutant(
    "restart-loses-items",
    "a durable group misses what a restarted producer sent before the group read it",
    [
      "this.#next = { incarnation: nextRun ?? incarnation, sequence: 0 };",
      "this.#next = { incarnation: nextRun ?? incarnation, sequence: this.#catchUpMs > 0 ? endOf(holdings.holders(this.producer, nextRun ?? incarnation)) : 0 };",
    ],
    where.durableGroup,
  ),
  mutant(
    "throw-acknowledges",
    "a handler that throws acknowledges its item",
    ['if (outcome === "failed") {', "if (false) {"],
    where.member,
  ),
  mutant(
    "poison-blocks",
    "a poison item never becomes a dead letter",
    ["attempt < this.#settings.attempts", "true"],
    where.member,
  ),
  mutant(
    "key-order",
    "concurrent handlers break the order of a key",
    ["keys === undefined ? undefined : (keys[index] ?? 0)", "undefined"],
    where.member,
  ),
  mutant(
    "close-gives-away",
    "close() gives away an item whose handler is running",
    ["withinMs, idle", "2_000, idle"],
    { ...where.deployedGroup, seed: 4460 },
  ),
  mutant(
    "unreadable-is-done",
    "an outdated member acknowledges what it cannot read",
    ['return "unreadable";', 'return "done";'],
    where.faultyMember,
  ),
  mutant(
    "stuck-member",
    "a stuck member holds back the items of other keys",
    ["this.#watchWaiting();", ""],
    where.faultyMember,
  ),
  mutant(
    "position-ahead",
    "the stored position passes unfinished items",
    ["[...this.#reader.position, ...unfinished]", "[...this.#reader.position]"],
    where.durableGroup,
  ),
  mutant(
    "position-forgotten",
    "a keeper does not store the position of a group",
    ["if (isNews) this.save();", ""],
    where.blackout,
  ),
  mutant(
    "away-is-empty",
    "a keeper that is away counts as having nothing",
    ["expectedServers: positions.keepers", "expectedServers: []"],
    where.takingTurns,
  ),
  mutant(
    "not-yet-is-never",
    "a group passes over items that a keeper is about to store",
    ["if (now < caughtUpBy && holdings", "if (false && holdings"],
    { ...where.twoHistories, seed: 319 },
  ),
  mutant(
    "first-run-passed",
    "a new group starts after a run that a keeper is about to store",
    ["holdings.isAnyBefore(this.producer, found)", "false"],
    { seed: scenarioSeeds.earlierRunHeldBack },
  ),
  mutant(
    "run-passed-in-silence",
    "a group passes over a run that its keeper did not know, without a gap",
    ["this.#firstRun = start.earlier.firstRun;", ""],
    { seed: scenarioSeeds.runOfUnknownKeeper },
  ),
  // Views
  mutant(
    "view-folds-twice",
    "a view forgets what its checkpoint contains",
    ["this.#version = copyPosition(version);", ""],
    where.view,
  ),
  // The start of a stream
  mutant(
    "first-items-missed",
    "a new producer does not wait for the consumers that it knows",
    ["if (this.#haveAllArrived()) return false;", "return false;"],
    where.calmWaiting,
  ),
  mutant(
    "first-items-no-gap",
    "a waiting consumer misses the first items without a gap",
    ["return waitedMs >= ageMs ? sequence : 0;", "return 0;"],
    where.waiting,
  ),
  mutant(
    "no-own-items",
    "a node does not consume its own items",
    ["own: options.own ?? true", "own: options.own ?? false"],
    where.waiting,
  ),
  // Filters
  mutant(
    "null-is-not-missing",
    "a filter for null does not match a missing field",
    ["return value === undefined ? 0 : Number.NaN;", "return Number.NaN;"],
    where.filter,
  ),
  mutant(
    "bigint-never-matches",
    "a filter cannot select a bigint",
    ['typeof value !== "number" && typeof value !== "bigint"', 'typeof value !== "number"'],
    where.filter,
  ),
  mutant(
    "null-fails-send",
    "a filter that looks inside null fails the send",
    [
      "search(readField(value, name), at + 1, seen);",
      "search(value === null ? value[name] : readField(value, name), at + 1, seen);",
    ],
    where.filter,
  ),
  mutant(
    "inherited-fails-send",
    "a path to an inherited field fails the send",
    [
      "export function readField(value: unknown, name: string): unknown {",
      "export function readField(value: unknown, name: string): unknown {\nreturn value?.[name];",
    ],
    where.filter,
  ),
  mutant(
    "name-as-key",
    "the name of a consumer group is used as the key of an object",
    [
      "const group = this.#groups.get(name) ?? this.#create(",
      "const group = Object.fromEntries(this.#groups)[name] ?? this.#create(",
    ],
    where.deployedGroup,
  ),
  mutant(
    "own-filter",
    "a consumer with a filter gets wrong items from its own node",
    ["if (frameKind(frames, 0) === frameKinds.message) {", "if (false) {"],
    where.filter,
  ),
  mutant(
    "keys-lost-in-silence",
    "latestBy drops the newest item of a key without saying so",
    ["      this.#lostKeys++;\n", ""],
    where.manyKeys,
  ),
];
