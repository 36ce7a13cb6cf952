import { decodeRankedItem, itemPrefix } from "../../src/collections/priority-queue/operations.ts";
import { changeLogLimits } from "../../src/config.ts";
import { ChangeLog } from "../../src/engine/change-log.ts";
import { decodeKey } from "../../src/engine/encoding/key-format.ts";
import { Values } from "../../src/engine/encoding/values.ts";
import { KeyspaceMachine } from "../../src/engine/machine.ts";
import type { Entry, Key } from "../../src/internal.ts";
import { readQueueHead } from "../../src/jobs/queue/operations/records/queue-head.ts";
import { queueKeys } from "../../src/jobs/queue/operations/records/queue-keys.ts";
import type { Step } from "./events.ts";
import { Book, Cache, Syncs, Ticks } from "./program.ts";
import { Line, Members, Ranking, showRanked } from "./structures.ts";

/** All collections of the workload have the default codec. */
const anyValues = new Values("any", undefined);

/** A job that `queue.schedule` has added. */
export interface ScheduledJob {
  readonly id: string;
  readonly version: number;
  /** The version at which the key space was last started, restored or recovered. */
  readonly epoch: number;
  /** When a data node first applied it. */
  readonly at: number;
  /** The time of the data nodes' clock when the leader proposed it, in milliseconds since 1970. */
  readonly proposedMs: number;
}

type Recorded = Omit<Step, "state">;

/** The log that is being recorded. Simulations run one after the other. */
let recording: FinalLog | undefined;

/** The changes of the latest command. Some seeds make the logs of the data nodes too short to hold them all. */
const applied = new ChangeLog({ ...changeLogLimits });
const { append } = ChangeLog.prototype;
ChangeLog.prototype.append = function (this: ChangeLog, change, keepsValue) {
  append.call(this, change, keepsValue);
  if (recording !== undefined) append.call(applied, change, false);
};

const { apply } = KeyspaceMachine.prototype;
KeyspaceMachine.prototype.apply = function (this: KeyspaceMachine, command, entry) {
  // Other workloads use some of the same names for other collections.
  if (recording === undefined) return apply.call(this, command, entry);
  const { version, epoch } = this.head;
  // The changes to a copy that is arriving in a space, or that is left there, are not the application's.
  const isCopy = this.moves.isHidden(Book.name);
  const frozenKeys = this.moves.phaseOf(Cache.name) === "frozen" ? cachedKeys(this) : [];
  applied.reset(version);
  const result = apply.call(this, command, entry);
  if (isCopy) return result;
  if (frozenKeys.length > 0 && !this.moves.isHidden(Cache.name))
    recording.addFrozenExpiries(this, version, frozenKeys);
  // Every space begins empty, with an epoch of its own.
  recording.add(this, version, epoch !== 0 && epoch !== this.head.epoch);
  if ("wallMs" in command) recording.addScheduledJobs(this, version, command.wallMs);
  recording.checkSyncs(this, version);
  return result;
};

/** How the entries of a collection appear in a step. An entry without a name is left out. */
interface Format {
  readonly collection: { readonly name: string; readonly kind: string; readonly codec: string };
  nameOf(key: Key): unknown;
  shownValue(entry: Entry, key: Key): unknown;
}

const maps: readonly Format[] = [Book, Cache].map((collection) => ({
  collection,
  nameOf: decodeKey,
  shownValue: ({ value }) => anyValues.decode(value),
}));

const structures: readonly Format[] = [
  {
    collection: Line,
    nameOf: (position) => position,
    shownValue: ({ value }) => anyValues.decode(value),
  },
  { collection: Members, nameOf: decodeKey, shownValue: (_, key) => decodeKey(key) },
  {
    collection: Ranking,
    // The other entries are the index by priority, which is judged by what the pops and iterations return.
    nameOf: (key) => (key.startsWith(itemPrefix) ? key : undefined),
    shownValue: (entry, key) => {
      const { priority, value } = decodeRankedItem(entry);
      const item = decodeKey(key.slice(itemPrefix.length));
      return showRanked({ priority, key: item, value: anyValues.decode(value) });
    },
  },
];

/**
 * What the data nodes have applied. This is the one place where the simulation looks inside: with the order of the writes
 * known, linearizability takes one pass instead of a search.
 */
export class FinalLog implements Disposable {
  readonly violations: string[] = [];
  /** For each version, when a data node first reached it while it could add the jobs of a schedule. */
  readonly reachedAt: Map<number, number> = new Map();
  /** When a data node last added a job to {@link Syncs}. */
  syncedAt = 0;
  readonly #now: () => number;
  readonly #mapSteps = new Map<number, Recorded>();
  /** By version and committed time, because these steps have no version of their own. */
  readonly #frozenExpiries = new Map<string, Recorded>();
  readonly #structureSteps = new Map<number, Recorded>();
  readonly #scheduledJobs = new Map<number, ScheduledJob>();

  constructor(now: () => number) {
    this.#now = now;
    recording = this;
  }

  /** All steps of the maps in order, beginning with an empty state. */
  steps(): Step[] {
    return withStates([...this.#mapSteps.values(), ...this.#frozenExpiries.values()]);
  }

  /** All steps of the list, the set and the priority queue in order, beginning with an empty state. */
  structureSteps(): Step[] {
    return withStates([...this.#structureSteps.values()]);
  }

  /** The jobs that `queue.schedule` has added, in order. */
  scheduledJobs(): ScheduledJob[] {
    return [...this.#scheduledJobs.values()].sort((a, b) => a.version - b.version);
  }

  /** Notes what a machine has changed after a version. */
  add(machine: KeyspaceMachine, after: number, isNewEpoch: boolean): void {
    const at = this.#now();
    const { version } = machine.head;
    const servesTicks =
      machine.store.inventory.peek(Ticks.name) !== undefined && !machine.moves.isFrozen(Ticks.name);
    if (servesTicks && !this.reachedAt.has(version)) this.reachedAt.set(version, at);
    for (const [formats, steps] of [
      [maps, this.#mapSteps],
      [structures, this.#structureSteps],
    ] as const) {
      const found = isNewEpoch ? [epochOf(machine, formats)] : writesOf(after, formats);
      for (const step of found) this.#note(steps, { ...step, at });
    }
  }

  /**
   * Notes which keys of the frozen cache have expired during a command. Readers stop seeing them as soon as the time is
   * committed, but their removal is logged only after the move.
   */
  addFrozenExpiries(machine: KeyspaceMachine, version: number, before: readonly Key[]): void {
    const left = cachedKeys(machine);
    const expired = before.filter((key) => !left.includes(key));
    const id = `${version} ${machine.head.now}`;
    if (expired.length === 0 || this.#frozenExpiries.has(id)) return;
    const changes = Object.fromEntries(
      expired.map((key) => [`${Cache.name}/${decodeKey(key)}`, null]),
    );
    this.#frozenExpiries.set(id, { version, at: this.#now(), cause: "expiry", changes });
  }

  /** Notes the jobs that a command has added to the scheduled queue. */
  addScheduledJobs(machine: KeyspaceMachine, after: number, proposedMs: number): void {
    for (const { change, before } of applied.after(after, Ticks.name, queueKeys.job)) {
      const { version } = change;
      if (change.kind !== "put" || before !== undefined || this.#scheduledJobs.has(version))
        continue;
      const id = String(decodeKey(change.key.slice(queueKeys.job.length)));
      const { epoch } = machine.head;
      this.#scheduledJobs.set(version, { id, version, epoch, at: this.#now(), proposedMs });
    }
  }

  /** Checks that a schedule which must not overlap never has two unfinished jobs. */
  checkSyncs(machine: KeyspaceMachine, after: number): void {
    for (const { change, before } of applied.after(after, Syncs.name, queueKeys.job)) {
      if (change.kind !== "put" || before !== undefined) continue;
      this.syncedAt = this.#now();
      const { waiting, delayed, running } = readQueueHead(machine.view(Syncs)).counts;
      if (waiting + delayed + running > 1)
        this.violations.push(`the jobs of a schedule pile up at version ${change.version}`);
    }
  }

  [Symbol.dispose](): void {
    recording = undefined;
  }

  #note(steps: Map<number, Recorded>, step: Recorded): void {
    const known = steps.get(step.version);
    if (known === undefined) return void steps.set(step.version, step);
    const [one, other] = [JSON.stringify(known.changes), JSON.stringify(step.changes)];
    if (one !== other)
      this.violations.push(`data nodes differ at version ${step.version}: ${one} and ${other}`);
  }
}

function cachedKeys(machine: KeyspaceMachine): Key[] {
  return [...machine.view(Cache).scan({})].map(([key]) => key);
}

function epochOf(machine: KeyspaceMachine, formats: readonly Format[]): Omit<Recorded, "at"> {
  const content = formats.flatMap((format) =>
    [...machine.view(format.collection).scan({})].flatMap(([key, entry]) =>
      show(format, key, entry),
    ),
  );
  return { version: machine.head.epoch, cause: "epoch", changes: Object.fromEntries(content) };
}

function writesOf(after: number, formats: readonly Format[]): Omit<Recorded, "at">[] {
  const logged = [...applied.after(after)].flatMap(({ collection, change }) => {
    const format = formats.find((one) => one.collection.name === collection.name);
    return format === undefined ? [] : [{ format, change }];
  });
  return [...Map.groupBy(logged, ({ change }) => change.version)].map(([version, ofWrite]) => {
    const changes = ofWrite.flatMap(({ format, change }) =>
      change.kind === "cleared"
        ? [[`${format.collection.name}/`, null]]
        : show(format, change.key, change.kind === "put" ? change.entry : undefined),
    );
    const cause = ofWrite[0]?.change.kind === "expired" ? "expiry" : "write";
    return { version, cause, changes: Object.fromEntries(changes) };
  });
}

/** The name and the value of an entry, or of its removal. The result is empty if the format leaves the entry out. */
function show(format: Format, key: Key, entry: Entry | undefined): unknown[][] {
  const name = format.nameOf(key);
  if (name === undefined) return [];
  return [[`${format.collection.name}/${name}`, entry ? format.shownValue(entry, key) : null]];
}

/** Steps with the same version keep their order. */
function withStates(recorded: readonly Recorded[]): Step[] {
  const steps: Step[] = [{ version: 0, at: 0, cause: "epoch", changes: {}, state: {} }];
  for (const step of recorded.toSorted((a, b) => a.version - b.version)) {
    const merged = { ...(step.cause === "epoch" ? {} : steps.at(-1)?.state), ...step.changes };
    const state = Object.fromEntries(Object.entries(merged).filter(([, value]) => value !== null));
    steps.push({ ...step, state });
  }
  return steps;
}
