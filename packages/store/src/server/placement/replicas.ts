import { WatchSource } from "@mosaik/primitives";
import { formatBytes, invariant, isSameValue } from "@mosaik/primitives/internal";
import type { ProblemReporter } from "@mosaik/transport";
import { withFacts } from "@mosaik/transport/internal";
import { placement, quotaBytesDefault } from "../../config.ts";
import { firstLevel } from "../../engine/head.ts";
import { keyspaceMachineName } from "../../engine/spaces/machine-names.ts";
import { defaultSpace } from "../../engine/spaces/names.ts";
import { mergeRecords, recordIn, type SpaceRecord } from "../../engine/spaces/records.ts";
import { type DataNodeInit, type RunningSpace, startSpace } from "../data-node/data-node.ts";
import type { Founding } from "../data-node/data-node-api.ts";
import type { Reporter } from "../diagnostics/reporter.ts";
import { PlacementBlocked, ReplicasFailing } from "../problems.ts";
import { type DataNodeFile, writeNodeFile } from "./node-file.ts";
import type { PlacementOrder, ReplicaReport } from "./planner/reports.ts";
import {
  isShareStale,
  neededBytes,
  roomBeside,
  type StorageDemand,
  shareQuota,
} from "./planner/shares.ts";

/** A space that this data node runs a member of. */
export interface LocalReplica {
  readonly running: RunningSpace;
  /** The generation of the space when the member was started. */
  readonly generation: number;
  /** True if the space may exist elsewhere, so that this member must not help to bootstrap its group. */
  readonly exists: WatchSource<boolean>;
  /** True if an order of the planner started the replica, and false if it was found on disk or is a founder. */
  readonly isCopy: boolean;
  /** The room that the planner has reserved for a copy, in bytes, until that has caught up. */
  reservedBytes: number | undefined;
  /** The share that the last division of the quota has allotted to it, and the size of its data at that time. */
  allotted: { readonly shareBytes: number; readonly usedBytes: number };
}

type ReleaseOrder = Extract<PlacementOrder, { kind: "release" }>;

/**
 * The replicas on this data node, and its memory of the spaces that exist.
 *
 * 1. On disk, it helps to found a named space only as one of its committed founders, and the default space only while
 *    it knows of none and `joinOnly` is off. In memory, it holds and founds every space that it lists.
 * 2. It deletes a replica only if that has nothing which the space lacks.
 * 3. Replicas are started and stopped one at a time, through {@link LocalReplicas.change}.
 */
export class LocalReplicas {
  readonly quotaBytes: number;
  /** The reporters of the replicas that are serving. */
  readonly reporters: Set<Reporter> = new Set();
  readonly #init: DataNodeInit;
  readonly #spaces: readonly string[];
  readonly #changed: () => void;
  readonly #held = new Map<string, LocalReplica>();
  #records: readonly SpaceRecord[];
  #hasMetOtherSpace: boolean;
  #hasBeenReady: boolean;
  /** The content of the file on disk. */
  #saved: DataNodeFile;
  #change: Promise<void> | undefined;
  readonly #problems: ProblemReporter;
  #failedAtMs = Number.NEGATIVE_INFINITY;
  /** False until the replicas of the last run have started, because the file would be saved without them. */
  #isOpen = false;

  /** @param changed - called when a replica or a record may have changed. */
  constructor(
    init: DataNodeInit,
    spaces: readonly string[],
    file: DataNodeFile,
    changed: () => void,
  ) {
    const { options, storage } = init;
    this.#init = init;
    this.#problems = init.context.diagnostics.problems();
    this.#spaces = spaces;
    this.#changed = changed;
    this.#records = file.records;
    this.#hasMetOtherSpace = file.hasMetOtherSpace;
    this.#hasBeenReady = file.hasBeenReady;
    this.#saved = file;
    const place = storage.durable && options.engine ? "disk" : "memory";
    this.quotaBytes = options.quotaBytes ?? quotaBytesDefault[place];
  }

  get held(): ReadonlyMap<string, LocalReplica> {
    return this.#held;
  }

  get records(): readonly SpaceRecord[] {
    return this.#records;
  }

  /** True for a data node on disk that has never been ready, in this run or an earlier run. */
  get isNew(): boolean {
    return this.#init.storage.durable && !this.#hasBeenReady;
  }

  /** True if a change has failed lately, as on a full disk. */
  get hasFailed(): boolean {
    return this.#problems.has(ReplicasFailing);
  }

  stateOf(space: string): SpaceRecord["state"] | undefined {
    return this.#recordOf(space)?.state;
  }

  /** Starts the replicas of the last run, and those that this data node may found. */
  async open(): Promise<void> {
    const { groups, key, storage } = this.#init;
    // If one space refuses its journal, no other may have raised its level, or no release could start this data node.
    const replayed = Promise.withResolvers<void>();
    const isolatedUntil = storage.durable && this.#spaces.length > 1 ? replayed.promise : undefined;
    const outcomes = await Promise.allSettled(
      this.#spaces.map(async (space) => {
        // A replica is started if its folder exists. The file `spaces` may be out of date, or may have been
        // removed.
        const hasFolder = await storage.has?.(groups.idOf(key, keyspaceMachineName(space)));
        if (hasFolder || this.#mayFound(space)) await this.#start(space, { isolatedUntil });
      }),
    );
    for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
    replayed.resolve();
    this.#isOpen = true;
    this.#raiseShares();
    this.review();
    void this.change([]);
  }

  /** Notes that this data node no longer stands in for every space. */
  metOtherSpace(): void {
    this.#hasMetOtherSpace = true;
    void this.change([]);
  }

  /** Notes that this data node is ready. The next poll saves that. If it stops before then, it merely waits once more. */
  becameReady(): void {
    this.#hasBeenReady = true;
  }

  /** Merges records into this data node's own. The next change acts on them, and saves them. */
  learn(records: readonly SpaceRecord[]): boolean {
    const before = this.#records;
    this.#records = mergeRecords(before, records);
    if (this.#records === before) return false;
    for (const [space, { exists }] of this.#held) exists.set(!this.#mayFound(space));
    this.#changed();
    return true;
  }

  /** Call it whenever the status of a replica has changed. */
  review(): void {
    if (!this.#isOpen) return;
    const state = this.#init.storage.durable ? "founded" : "in-memory";
    const begun = [...this.#held].filter(
      ([space, { running }]) => !hasEmptyLog(running) && !this.#isRetired(space, running),
    );
    const hasLearnt = this.learn(begun.map(([space]) => recordIn(this.#records, space, state)));
    if (hasLearnt) void this.change([]);
  }

  /**
   * Acts on the records, carries out orders, and saves the file. While another change is under way, as on a disk that
   * hangs, the orders are dropped. The planner repeats them.
   */
  change(orders: readonly PlacementOrder[]): Promise<void> {
    if (!this.#isOpen || this.#change !== undefined) return Promise.resolve();
    this.#change = this.#carryOut(orders)
      .then(
        () => this.#showFailure(undefined),
        (error: unknown) => this.#showFailure(error),
      )
      .finally(() => {
        this.#change = undefined;
        this.#changed();
      });
    return this.#change;
  }

  describe(): ReplicaReport[] {
    return [...this.#held].map(([space, replica]) => {
      const { running } = replica;
      const { instance, online, state, alarms, catchUp } = running.group.status.value;
      const leads = leaderReportOf(running);
      const { usedBytes, limitBytes, reservedBytes } = demandOf(replica);
      return {
        space,
        instance,
        isBlank: isBlank(running),
        isOnline: online,
        isSick: state !== "running" || alarms.some(({ kind }) => kind === "hung-disk"),
        usedBytes,
        neededBytes: Math.max(reservedBytes, neededBytes(usedBytes, limitBytes)),
        shareBytes: running.capacity.bytes,
        ...(catchUp && { progress: { ...catchUp } }),
        ...(leads && { leads }),
      };
    });
  }

  async close(): Promise<void> {
    const wasOpen = this.#isOpen;
    this.#isOpen = false;
    await this.#change;
    // A change is dropped while another is under way, and no further poll will repeat it now.
    if (wasOpen && this.#hasMetOtherSpace !== this.#saved.hasMetOtherSpace) {
      const message = "this data node could not store that it has met another space";
      await this.#save().catch((error: unknown) => this.#init.context.log.warn(message, { error }));
    }
    const closing = [...this.#held.values()].map(({ running }) => running.close());
    const outcomes = await Promise.allSettled(closing);
    this.#problems[Symbol.dispose]();
    for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
  }

  #recordOf(space: string): SpaceRecord | undefined {
    return this.#records.find(({ name }) => name === space);
  }

  #isRetired(space: string, { group }: RunningSpace): boolean {
    const record = this.#recordOf(space);
    return record?.state === "retired" || record?.retiredInstance === group.status.value.instance;
  }

  #mayFound(space: string): boolean {
    const record = this.#recordOf(space);
    if (!this.#init.storage.durable) return true;
    if (space === defaultSpace) return !this.#init.options.joinOnly && record?.state !== "founded";
    return record?.state === "founding" && record.founders.includes(this.#init.context.peer);
  }

  async #carryOut(orders: readonly PlacementOrder[]): Promise<void> {
    if (!this.#init.storage.durable) return this.#leaveOutgrown();
    for (const order of orders) {
      if (order.kind === "hold") await this.#hold(order.space, order.neededBytes);
      else if (order.kind === "release") await this.#release(order);
    }
    // Records may arrive while the disk is busy with the earlier ones.
    for (let records: unknown; records !== this.#records; ) {
      records = this.#records;
      for (const space of this.#spaces) await this.#applyRecord(space);
      await this.#save();
    }
  }

  /** Does what the record of a space asks of this data node. */
  async #applyRecord(space: string): Promise<void> {
    const record = this.#recordOf(space);
    const replica = this.#held.get(space);
    if (replica !== undefined && this.#isRetired(space, replica.running)) {
      if (isBlank(replica.running)) await this.#release({ kind: "release", space });
      else await this.#archive(space, replica);
    } else if (replica && record && record.generation > replica.generation && isUnfounded(record)) {
      // A blank log may still be bound to the founders or the instance of the former generation.
      await this.#release({ kind: "release", space });
    }
    if (this.#isOpen && !this.#held.has(space) && this.#mayFound(space)) await this.#start(space);
  }

  async #hold(space: string, bytes: number): Promise<void> {
    if (!this.#isOpen || !this.#spaces.includes(space) || this.stateOf(space) === "retired") return;
    const replica = this.#held.get(space) ?? (await this.#start(space, { reservedBytes: bytes }));
    if (replica.reservedBytes !== undefined) replica.reservedBytes = bytes;
    this.#divideQuota();
  }

  async #release(order: ReleaseOrder): Promise<void> {
    const { space } = order;
    const running = this.#held.get(space)?.running;
    if (running === undefined || !isSafeToDelete(running, order)) return;
    await this.#stop(space);
    // The order may be old, and the leader may have taken this member back while it was closing.
    if (!isSafeToDelete(running, order)) return void (await this.#start(space));
    await this.#deleteFiles(running, order);
  }

  async #deleteFiles(running: RunningSpace, order: ReleaseOrder): Promise<void> {
    const { space } = order;
    invariant(!this.#held.has(space), "a replica is stopped before its files are deleted");
    invariant(isSafeToDelete(running, order), "a deleted replica has nothing that its space lacks");
    await this.#restartOnFailure(space, this.#init.storage.destroy(running.group.id));
    if (!hasEmptyLog(running))
      this.#init.context.log.info(`the space "${space}" has moved away, so its files were deleted`);
  }

  async #archive(name: string, { generation, running: { group } }: LocalReplica): Promise<void> {
    const { storage, context } = this.#init;
    await this.#stop(name);
    const label = generation === 0 ? "retired" : `retired-${generation + 1}`;
    const archive = await this.#restartOnFailure(name, storage.archive?.(group.id, label));
    const message = `the space "${name}" was retired, so its files were moved aside`;
    context.log.info(message, { space: name, archive });
  }

  /** Restarts a replica whose folder could not be removed. Only running replicas are reported, and so removed again. */
  async #restartOnFailure<Value>(
    space: string,
    removal: Promise<Value> | undefined,
  ): Promise<Value | undefined> {
    try {
      return await removal;
    } catch (error) {
      await this.#start(space);
      throw error;
    }
  }

  /** Stops the non-voting replicas in memory whose spaces exceed their share. The planner does this only on disk. */
  async #leaveOutgrown(): Promise<void> {
    for (const [space, { running }] of this.#held) {
      const { usedBytes, limitBytes } = running.machine.quota;
      const { members, online } = running.group.status.value;
      const votes = members.some(({ id, voting }) => voting && id === running.group.me);
      if (!online || votes || running.capacity.bytes >= Math.min(usedBytes, limitBytes)) continue;
      const message = `the space "${space}" uses ${formatBytes(usedBytes)}, and this spare has room for ${formatBytes(running.capacity.bytes)}, so it keeps no copy: restart it with a higher quotaBytes`;
      this.#problems.set(PlacementBlocked, { space }, message);
      await this.#stop(space);
    }
  }

  async #start(
    space: string,
    {
      reservedBytes,
      isolatedUntil,
    }: { reservedBytes?: number; isolatedUntil?: Promise<void> | undefined } = {},
  ): Promise<LocalReplica> {
    invariant(!this.#held.has(space), "a data node runs one replica of a space at a time");
    const init = this.#init;
    const logFacts = space === defaultSpace ? undefined : { space };
    const exists = new WatchSource(!this.#mayFound(space));
    const generation = this.#recordOf(space)?.generation ?? 0;
    const running = await startSpace({
      ...init,
      ...this.#foundingOf(space),
      context: withFacts(init.context, logFacts),
      space,
      logFacts,
      exists,
      isolatedUntil,
      quotaBytes: Math.floor(this.quotaBytes / this.#spaces.length),
      reporters: this.reporters,
      records: () => this.#records,
      changed: this.#changed,
      roomChanged: () => this.#followUse(space),
    });
    const replica: LocalReplica = {
      running,
      generation,
      exists,
      isCopy: reservedBytes !== undefined,
      reservedBytes,
      allotted: { shareBytes: 0, usedBytes: 0 },
    };
    this.#held.set(space, replica);
    exists.set(!this.#mayFound(space));
    this.#divideQuota();
    // Once the replica has caught up, its real size replaces the planner's reservation.
    Promise.resolve(running.group.when.online()).then(
      () => {
        replica.reservedBytes = undefined;
        this.#divideQuota();
      },
      () => {}, // it has closed first
    );
    return replica;
  }

  #foundingOf(space: string): Founding {
    const { options, storage } = this.#init;
    const { founders, remedy } = options.foundingBySpace?.get(space) ?? options;
    if (!storage.durable || space === defaultSpace) return { founders, remedy };
    const named = this.#mayFound(space) ? this.#recordOf(space)?.founders : undefined;
    return { founders: named ?? placement.replicas, remedy: "start its other founders" };
  }

  async #stop(space: string): Promise<void> {
    await this.#held.get(space)?.running.close();
    this.#held.delete(space);
    this.#divideQuota();
  }

  #followUse(space: string): void {
    const replica = this.#held.get(space);
    if (replica === undefined) return; // it is starting or has stopped, and both divide the quota
    const { shareBytes, usedBytes } = replica.allotted;
    if (isShareStale(shareBytes, usedBytes, replica.running.machine.quota.usedBytes))
      this.#divideQuota();
    else this.#raiseShares();
  }

  /** Lowers shares at once. Beyond its data and what it has claimed already, a share rises only in `#raiseShares`. */
  #divideQuota(): void {
    const replicas = [...this.#held.values()];
    const demands = replicas.map(demandOf);
    const shares = shareQuota(this.quotaBytes, demands);
    for (const [at, replica] of replicas.entries()) {
      const { running } = replica;
      const { usedBytes, reservedBytes } = demandOf(replica);
      const shareBytes = shares[at] ?? 0;
      replica.allotted = { shareBytes, usedBytes };
      running.setShare(
        Math.min(shareBytes, Math.max(running.claimedBytes, usedBytes, reservedBytes)),
        Math.max(shareBytes, roomBeside(this.quotaBytes, demands.toSpliced(at, 1))),
      );
    }
    this.#raiseShares();
  }

  /** Hands out the room that other spaces have given up. Until they have committed that, they could still fill it. */
  #raiseShares(): void {
    if (!this.#isOpen) return; // the replicas that are still opening have shares too
    for (const { running, allotted } of this.#held.values()) {
      if (running.capacity.bytes >= allotted.shareBytes) continue;
      let roomBytes = this.quotaBytes;
      for (const { running: other } of this.#held.values())
        if (other !== running) roomBytes -= other.claimedBytes;
      if (roomBytes > running.capacity.bytes)
        running.setShare(Math.min(allotted.shareBytes, roomBytes));
    }
  }

  async #save(): Promise<void> {
    const held = [...this.#held]
      .map(([space, { running }]) => ({
        space,
        group: running.group.id,
        isBlank: isBlank(running),
      }))
      .sort((a, b) => (a.space < b.space ? -1 : 1));
    const file = {
      held,
      records: this.#records,
      hasMetOtherSpace: this.#hasMetOtherSpace,
      hasBeenReady: this.#hasBeenReady,
    };
    if (isSameValue(file, this.#saved)) return;
    await writeNodeFile(this.#init.storage, file);
    this.#saved = file;
  }

  #showFailure(error: unknown): void {
    const nowMs = this.#init.context.clock.monotonic();
    if (error === undefined) {
      // The planner sends no copies to a failed data node, so its next change succeeds without using the disk. The
      // failure is therefore kept for a while.
      if (nowMs - this.#failedAtMs >= placement.failedMs) this.#problems.clear(ReplicasFailing);
    } else if (this.#isOpen) {
      this.#failedAtMs = nowMs;
      const message = `this data node cannot change the spaces that it holds, and keeps trying: ${String(error)}`;
      this.#problems.set(ReplicasFailing, {}, message, { error });
    }
  }
}

/** True if a member has stored no entry and no snapshot. */
function hasEmptyLog({ group }: RunningSpace): boolean {
  return group.status.value.lastPosition === 0;
}

/**
 * True if a replica certainly has no data. A member that halted at its start reports an empty log, but may never have
 * read the log in its folder.
 */
export function isBlank(running: RunningSpace): boolean {
  return hasEmptyLog(running) && running.group.status.value.state !== "halted";
}

/**
 * True if the replica has no data, or if its log ends no later than where the space was complete without it. A member
 * that has rejoined the space since then has a later term or a later entry.
 */
function isSafeToDelete(running: RunningSpace, { completeAt }: ReleaseOrder): boolean {
  if (hasEmptyLog(running)) return isBlank(running);
  const { instance, term, lastPosition } = running.group.status.value;
  if (completeAt?.instance !== instance) return false;
  return (
    term < completeAt.term || (term === completeAt.term && lastPosition <= completeAt.position)
  );
}

function isUnfounded({ state }: SpaceRecord): boolean {
  return state === "wanted" || state === "founding";
}

function demandOf({ running, reservedBytes = 0 }: LocalReplica): StorageDemand {
  const { usedBytes, limitBytes } = running.machine.quota;
  return { usedBytes, limitBytes, reservedBytes };
}

function leaderReportOf({ group, machine, isServing }: RunningSpace): ReplicaReport["leads"] {
  const { role, term, lastPosition, members, settings, settled } = group.status.value;
  if (role !== "leader" || settings === undefined || !isServing) return undefined;
  const { move, level } = machine.head;
  const voters = members.filter(({ voting, bonded }) => voting && bonded);
  return {
    term,
    position: lastPosition,
    members: members.map(({ peer, voting, bonded }) => ({ peer, voting, bonded })),
    replicas: settings.maxVoters,
    isComplete: settled && group.areMembersCommitted && voters.length >= settings.maxVoters,
    isEmpty: machine.store.inventory.totals.collections === 0,
    ...(move && { moving: [move.from, move.to] }),
    quotaBytes: machine.quota.limitBytes,
    ...(level > firstLevel && { level }),
  };
}
