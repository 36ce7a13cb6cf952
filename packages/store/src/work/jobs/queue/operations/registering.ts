import { MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import {
  findOwnLease,
  leaseIdLayout,
  leasesCollection,
  readLease,
} from "../../../../engine/lock/lease-operations.ts";
import {
  type CollectionRef,
  defineWrite,
  type WriteContext,
  type WriteOperation,
} from "../../../../engine/operation.ts";
import { change } from "./change.ts";
import { type Start, startLayout } from "./feed-record.ts";
import { counterLayout } from "./fields.ts";
import { type QueueRules, queueRulesLayout } from "./queue-head.ts";
import type { QueueWrite } from "./queue-write.ts";
import { profileFields, storeProfile, type WorkerProfile } from "./worker-profiles.ts";
import { type WorkerState, workerStateLayout } from "./workers.ts";

/**
 * Registers a worker under its lease, and returns the time and its number, which is the version of this write. Its
 * rules replace the stored ones only if it `isNew`: a worker of an old release that renews its registration must not undo a rollout.
 */
export const registerWorker: WriteOperation<
  {
    readonly lease: string;
    readonly state: WorkerState;
    readonly rules: QueueRules;
    readonly isNew: boolean;
    /** Where the consumer group begins, if the queue is a group that does not exist yet. */
    readonly start?: Start | undefined;
    /** A worker without a profile is not listed. */
    readonly profile?: Pick<WorkerProfile, "name" | "concurrency"> | undefined;
  },
  { readonly worker: number; readonly now: number }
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
  output: layout.struct({ worker: counterLayout, now: counterLayout }),
  run: (table, { lease, state, rules, isNew, start, profile }, context, collection) => {
    const leaseMs = checkWorkerLease(lease, collection, context);
    return change(table, context, (queue) => {
      const { version: worker, now } = context;
      for (const extension of queue.extensions)
        extension.registering?.(collection, start ?? { kind: "first" });
      setRules(queue, rules, isNew);
      queue.workers.add(worker, lease, leaseMs);
      if (profile) storeProfile(table, worker, { ...profile, peer: context.peer, sinceMs: now });
      queue.workers.update(worker, state, context.payer);
      return { worker, now };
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
function checkWorkerLease(id: string, collection: CollectionRef, context: WriteContext): number {
  const leases = context.table(leasesCollection);
  const entry = findOwnLease(leases, { id, collection, key: "" }, context);
  if (entry !== undefined) return readLease(entry).leaseMs;
  throw new MosaikError("LEASE_LOST", "a worker needs a lease for its queue");
}

/** Stores the rules of a worker. Unless `replaces` is set, rules that the queue has already stay. Those of a group always do. */
function setRules(queue: QueueWrite, rules: QueueRules, replaces: boolean): void {
  if (queue.isSupplied || (!replaces && queue.head.rules !== null)) return;
  queue.keys.changeRules(rules);
  queue.head.rules = rules;
}
