import { MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import {
  findOwnLease,
  leaseIdLayout,
  leasesCollection,
  readLease,
} from "../../../../engine/lock/lease-operations.ts";
import {
  defineWrite,
  type EngineRef,
  type WriteContext,
  type WriteOperation,
  type WriteWarning,
} from "../../../../engine/operation.ts";
import { counterLayout } from "../../../../items/fields.ts";
import { type Start, startLayout } from "../../../../items/log-start.ts";
import { queueRulesLayout, rulesOf, type StatedRules } from "../records/queue-head.ts";
import { profileFields, storeProfile, type WorkerProfile } from "../records/worker-profiles.ts";
import { type WorkerState, workerStateLayout } from "../records/workers.ts";
import { change } from "./change.ts";
import type { QueueWrite } from "./queue-write.ts";

/**
 * Registers a worker under its lease. Returns its number, which is the version of this write, the time, and the rules
 * of the queue before and after the write.
 */
export const registerWorker: WriteOperation<
  {
    readonly lease: string;
    readonly state: WorkerState;
    readonly rules: StatedRules;
    readonly isNew: boolean;
    /** Where the consumer group begins, if the queue is a group that does not exist yet. */
    readonly start?: Start | undefined;
    /** A worker without a profile is not listed. */
    readonly profile?: Pick<WorkerProfile, "name" | "concurrency"> | undefined;
  },
  {
    readonly worker: number;
    readonly now: number;
    readonly before: StatedRules | null;
    readonly after: StatedRules | null;
  }
> = defineWrite({
  name: "queue.register",
  keysOf: () => [],
  needs: "work",
  allowance: "always",
  input: layout.struct({
    lease: leaseIdLayout,
    state: workerStateLayout,
    rules: queueRulesLayout,
    isNew: layout.flag,
    start: layout.optional(startLayout),
    profile: layout.optional(
      layout.struct({ name: profileFields.name, concurrency: profileFields.concurrency }),
    ),
  }),
  output: layout.struct({
    worker: counterLayout,
    now: counterLayout,
    before: layout.nullable(queueRulesLayout),
    after: layout.nullable(queueRulesLayout),
  }),
  warning: (_, { before, after }) =>
    before === null ? undefined : changedLimitsWarning(before, after),
  run: (table, { lease, state, rules, isNew, start, profile }, context, collection) => {
    const leaseMs = checkWorkerLease(lease, collection, context);
    return change(table, context, (queue) => {
      const { version: worker, now } = context;
      for (const extension of queue.extensions)
        extension.registering?.(collection, start ?? { kind: "first" });
      const before = queue.head.rules;
      setRules(queue, rules, isNew);
      queue.workers.add(worker, lease, leaseMs, rules.interrupted);
      if (profile) storeProfile(table, worker, { ...profile, peer: context.peer, sinceMs: now });
      queue.workers.update(worker, state, context.payer);
      return { worker, now, before, after: queue.head.rules };
    });
  },
});

/** Moves a worker with all its runs to another lease of its process. The end of the old lease then no longer affects it. */
export const changeWorkerLease: WriteOperation<
  { readonly from: string; readonly to: string },
  void
> = defineWrite({
  name: "queue.change-lease",
  keysOf: () => [],
  needs: "work",
  allowance: "always",
  input: layout.struct({ from: leaseIdLayout, to: leaseIdLayout }),
  output: layout.nothing,
  run: (table, { from, to }, context, collection) => {
    checkWorkerLease(to, collection, context);
    change(table, context, (queue) => queue.workers.changeLease(from, to));
  },
});

/** Returns the duration of a lease. Without a lease for this very queue, nothing would ever remove a worker. */
function checkWorkerLease(id: string, collection: EngineRef, context: WriteContext): number {
  const leases = context.table(leasesCollection);
  const entry = findOwnLease(leases, { id, collection, key: "" }, context);
  if (entry !== undefined) return readLease(entry).leaseMs;
  throw new MosaikError("LEASE_LOST", "a worker needs a lease for its queue");
}

/**
 * Stores the rules that a worker states. A worker that only renews its registration must not undo a rollout, so it adds
 * just the rules that nobody has stated, as after a restore. A consumer group always has the default limits.
 */
function setRules(queue: QueueWrite, given: StatedRules, isNew: boolean): void {
  const { interrupted } = given;
  if (queue.isSupplied && interrupted === undefined) return;
  const stated = queue.isSupplied ? { interrupted } : given;
  const stored = queue.head.rules;
  // Both were decoded, so neither has a field that is `undefined`.
  queue.head.rules = isNew ? { ...stored, ...stated } : { ...stated, ...stored };
  const rules = rulesOf(queue.head.rules);
  queue.keys.changeRules(rules);
  queue.rules = rules;
}

function changedLimitsWarning(
  before: StatedRules,
  after: StatedRules | null,
): WriteWarning | undefined {
  const [old, next] = [formatLimits(before), formatLimits(after)];
  const changes = Object.keys(old)
    .filter((name) => old[name] !== next[name])
    .map((name) => `${name} from ${old[name]} to ${next[name]}`);
  if (changes.length === 0) return undefined;
  return {
    message: `this worker has changed the limits of its queue for all workers: ${changes.join(", ")}`,
    facts: {},
  };
}

/** Describes the limits under the names of their options. */
function formatLimits(stated: StatedRules | null): Record<string, string | number> {
  const { rateJobs, rateMs, concurrency, keyConcurrency, keyRateJobs, keyRateMs } = rulesOf(stated);
  const formatRate = (jobs: number, ms: number) => (jobs === 0 ? "none" : `${jobs} per ${ms} ms`);
  return {
    rate: formatRate(rateJobs, rateMs),
    globalConcurrency: concurrency || "none",
    "perKey.concurrency": keyConcurrency === Number.MAX_SAFE_INTEGER ? "Infinity" : keyConcurrency,
    "perKey.rate": formatRate(keyRateJobs, keyRateMs),
    interrupted: stated?.interrupted ?? "retry",
  };
}
