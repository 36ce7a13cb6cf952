import { join } from "node:path";
import type { Mutant } from "../../../groups/test/campaign.ts";
import type { Fault, Plan } from "./plan.ts";
import type { Role } from "./program.ts";

/** The sources that can have planted bugs. */
export const plantable: readonly string[] = ["keyspace", "collections", "jobs"].map((name) =>
  join(import.meta.dirname, "..", "..", "..", name, "src", "/"),
);

/** A bug that shows in seeds with one of some roles, and with one of some faults if any are named. */
function mutant(
  name: string,
  bug: string,
  { roles, faults = [] }: { roles: readonly Role[]; faults?: readonly Fault[] },
  ...patches: readonly (readonly [from: string, to: string])[]
): Mutant<Plan> {
  const needs = (plan: Plan): boolean =>
    plan.processes.some((process) => process.roles.some((role) => roles.includes(role))) &&
    (faults.length === 0 || faults.some((fault) => plan.faults.includes(fault)));
  return { name, bug, needs, patches: patches.map(([from, to]) => ({ from, to })) };
}

const cuts: readonly Fault[] = ["isolate", "isolate-leader", "partition", "swizzle"];
const lostAnswers: readonly Fault[] = ["lossy", "kill-leader", "pause-leader", "isolate-leader"];
const epochs: readonly Fault[] = ["restore", "recover"];

/** Bugs that the simulation must find: those that users met before, and those that others have had. */
export const mutants: readonly Mutant<Plan>[] = [
  mutant(
    "stale-read",
    "a data node answers a read from its own state, without asking a majority",
    { roles: ["registers"], faults: ["isolate-leader", "pause-leader", "partition"] },
    ['{ consistency: "strong" }', '{ consistency: "weak" }'],
  ),
  mutant(
    "applied-twice",
    "a repeated frame is applied again",
    { roles: ["counter", "registers"], faults: lostAnswers },
    ['if (verdict === "duplicate") {', "if (false) {"],
  ),
  mutant(
    "false-failure",
    "a write that was sent is reported as not applied",
    { roles: ["counter", "registers"], faults: ["long-silence"] },
    [
      'new MosaikError("UNKNOWN_OUTCOME", message, { cause })',
      'new MosaikError("NO_QUORUM", message, { cause })',
    ],
  ),
  mutant(
    "lost-update",
    "a commit does not check the entries that were read",
    { roles: ["transfers"] },
    ["if (!present.every(isOld))", "if (false)"],
  ),
  mutant(
    "absent-key",
    "a commit does not check the keys that were absent",
    { roles: ["transfers"] },
    ["if (absent.some((key) => table.get(key) !== undefined))", "if (false)"],
  ),
  mutant("phantom", "a commit does not check the ranges that were read", { roles: ["seats"] }, [
    "if (!ranges.every((range) => isUnchanged(table, range, version)))",
    "if (false)",
  ]),
  mutant(
    "expiry-no-conflict",
    "an entry that has expired from a range is no conflict",
    { roles: ["seats"] },
    ["return left === 0;", "return true;"],
  ),
  mutant(
    "torn-snapshot",
    "each read of a transaction sees another version",
    { roles: ["transfers"] },
    ["this.#client.read(request, { point: this.#point })", "this.#client.read(request, {})"],
  ),
  mutant("commit-after-throw", "a transaction that throws is committed", { roles: ["transfers"] }, [
    "if (!result.ok) throw result.error;",
    "if (!result.ok) { await commit(client, attempt, allFences, signal).catch(() => {}); throw result.error; }",
  ]),
  mutant(
    "rerun-after-unknown",
    "a transaction whose outcome is unknown runs again",
    { roles: ["transfers", "seats"], faults: ["long-silence"] },
    [
      'if (!isMosaikError(error, "CONFLICT")) throw error;\n        conflict',
      'if (!isMosaikError(error, "CONFLICT") && !isMosaikError(error, "UNKNOWN_OUTCOME")) throw error;\n        conflict',
    ],
  ),
  mutant(
    "expired-readable",
    "an expired entry can be read until its removal is committed, and that comes late",
    { roles: ["cache"] },
    ["if (!table.hasReadExpired) {", "if (true) {"],
    ["nextExpiry - stamp.now", "1_000"],
  ),
  mutant(
    "leader-clock",
    "the time of the key space follows the clock that is furthest ahead",
    { roles: ["cache", "seats"], faults: ["leader-clock-step"] },
    ["latestFirst[Math.floor(this.#voters.length / 2)]", "latestFirst[0]"],
  ),
  mutant(
    "schedule-by-own-clock",
    "a schedule follows the clock of the node that runs it",
    { roles: ["schedule"], faults: ["clock-step"] },
    [
      "const { wallMs } = this.#client.time();\n      const step",
      "const wallMs = clock.now();\n      const step",
    ],
  ),
  mutant(
    "downtime-ignored",
    "the time stands still while the data nodes are down",
    { roles: ["cache"], faults: ["crash-all", "restart-all"] },
    ["this.advanceTo(wallMs);", "if (this.#now.ms === 0) this.advanceTo(wallMs);"],
    ["if (ms > this.#project(this.#now))", "if (ms > 0 && ms > this.#project(this.#now))"],
    [
      "this.leases = new LeaseTimers(context.clock);",
      "this.leases = new LeaseTimers(context.clock); queueMicrotask(() => this.clock.advanceTo(machine.head.now));",
    ],
  ),
  mutant(
    "short-lease",
    "data nodes end a lease before its holder does",
    { roles: ["elect", "lock"], faults: cuts },
    ["this.#clock.monotonic() + leaseMs;", "this.#clock.monotonic() + leaseMs / 2;"],
  ),
  mutant(
    "lone-holder",
    "a holder that is cut off keeps its lease",
    { roles: ["elect"], faults: cuts },
    ["this.#leaseMs * leaseSafeShare", "this.#leaseMs * 3"],
  ),
  mutant(
    "stale-expiry",
    "a stalled former leader ends a lease that was renewed since",
    { roles: ["elect", "lock", "schedule"], faults: ["isolate-leader", "pause-leader"] },
    ["if (table.get(id)?.version === renewedAt) endLease", "endLease"],
  ),
  mutant(
    "unfenced",
    "a transaction commits although its lock was lost",
    { roles: ["lock"], faults: [...cuts, "pause"] },
    ["[lock.lease.check, ...ownFences]", "ownFences"],
    ["if (lock === undefined || lock.lease.isHeld) return;", "return;"],
  ),
  mutant(
    "tokens-fall",
    "a restore takes the tokens back to those of the backup",
    { roles: ["lock"], faults: ["restore"] },
    ["nextToken: () => ++head.version,", "nextToken: () => (head.token = (head.token ?? 0) + 1),"],
  ),
  mutant(
    "no-grace",
    "after a restore, a lock is granted while its former holder is cut off",
    { roles: ["elect"], faults: epochs },
    ["isFirst ? 0 : Math.max(head.graceUntil, head.now + graceMs)", "0"],
  ),
  mutant(
    "run-repeats-after-close",
    "the end of a scheduled run is not recorded while its node closes",
    { roles: ["schedule"], faults: ["deploy", "restart"] },
    [
      "if (attempts === 0) return started;",
      "if (attempts === 0 || this.isClosing) return started;",
    ],
    // Only a closing node asks for the run that is under way.
    ["return this.#running?.promise;", "this.isClosing = true; return this.#running?.promise;"],
  ),
  mutant(
    "no-resync",
    "watchers and replicas keep their copies after a restore",
    { roles: ["watch", "replica"], faults: ["restore"] },
    [
      "subscription.listener.resync(version);",
      "if (subscription.had) subscription.listener.changes([], version); else subscription.listener.resync(version); subscription.had = true;",
    ],
  ),
  mutant(
    "resume-skips",
    "a watch that changes its data node continues at the present version",
    { roles: ["watch", "replica"], faults: [...cuts, "lossy"] },
    [
      "const cursor = after ?? version;",
      "const cursor = after ? Math.max(after, version) : (after ?? version);",
    ],
  ),
  mutant(
    "job-outside",
    "the job of a transaction is not a part of its commit",
    { roles: ["worker"] },
    [
      "await client.write([...fences, ...attempt.checks(), ...writes], { signal });",
      'await client.write(writes.filter(({ collection }) => collection.kind === "queue"));\n await client.write([...fences, ...attempt.checks(), ...writes.filter(({ collection }) => collection.kind !== "queue")], { signal });',
    ],
  ),
  mutant(
    "failover-skips-times",
    "a new leader adds one job for all the times of a schedule that passed during the failover",
    { roles: ["queue-schedule"], faults: ["isolate-leader", "pause-leader"] },
    ["if (wallMs - this.nextMs <= scheduleLateMs) return run(this.nextMs);", ""],
  ),
  mutant(
    "stale-leader-fires",
    "a stalled former leader adds the job of a time that its successor has already added",
    { roles: ["queue-schedule"], faults: ["isolate-leader", "pause-leader"] },
    ["if (stored?.version !== version) return;", "if (stored === undefined) return;"],
  ),
  mutant(
    "schedule-starts-over",
    "storing a schedule again drops the times that are due",
    { roles: ["queue-schedule"], faults: [...cuts, "pause-leader"] },
    [
      "let doneMs = Math.max(stored.doneMs, knownMs ?? 0);",
      "let doneMs = Math.max(stored.doneMs, knownMs ?? wallMs);",
    ],
  ),
  mutant(
    "insert-misplaced",
    "a value that is inserted into the middle of a list lands behind its successor",
    { roles: ["list"] },
    [
      "const spacing = low === undefined || high === undefined ? stride : (high - low) / gaps;",
      "const spacing = low === undefined || high === undefined ? stride : high - low + 1n;",
    ],
  ),
  mutant(
    "popped-twice",
    "a pop returns the last value of a list without removing it",
    { roles: ["list"] },
    [
      "if (item !== undefined) table.delete(item[0]);",
      "if (item !== undefined && index >= 0) table.delete(item[0]);",
    ],
  ),
  mutant("added-twice", "a set reports a member that it already has as new", { roles: ["set"] }, [
    "if (table.get(key) !== undefined) continue;",
    "",
  ]),
  mutant(
    "stale-rank",
    "an entry of a priority queue keeps its old rank when it gets another priority",
    { roles: ["priority-queue"] },
    ["if (rankBefore !== undefined && rankBefore !== rank) table.delete(rankBefore);", ""],
  ),
];
