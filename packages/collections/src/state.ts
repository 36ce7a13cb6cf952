import { type ApplyContext, Rejection, type StateMachine } from "@mosaik/groups";
import {
  type Codec,
  digest,
  encodeId,
  fail,
  MosaikError,
  ok,
  type Result,
  WatchSource,
} from "@mosaik/primitives";
import { msgpackCodec } from "@mosaik/primitives/msgpack";
import { watchChangesMax } from "./config.ts";
import { RefusedChange } from "./errors.ts";
import { formatFingerprint } from "./fingerprint.ts";
import type { ChangeOutcome, CollectionMachines, EncodedChange, Machine } from "./machine.ts";
import { SnapshotReader, snapshotChunks } from "./snapshot.ts";

/** The shared state of a group's collections on one member. Its state machine writes it, the handles read it. */
export class CollectionState implements CollectionMachines {
  readonly changes: ChangeLog = new ChangeLog(watchChangesMax);
  /** Number of times that log positions started again. Versions of different epochs cannot be compared. */
  epoch = 0;
  /** Changes after every change of the state. */
  readonly changed: WatchSource<number> = new WatchSource(0);
  #current: CollectionMachines | undefined;

  get machines(): readonly Machine<unknown>[] {
    return this.#existing.machines;
  }

  get versions(): readonly number[] {
    return this.#existing.versions;
  }

  /** Sets the first state. Ignored if there is one: a machine that is being restored is set later. */
  start(state: CollectionMachines): void {
    this.#current ??= state;
  }

  /** Replaces the state by that of a snapshot or, with `startsOver`, of another instance of the group. */
  replace(state: CollectionMachines, startsOver: boolean): void {
    this.#current = state;
    if (startsOver) this.epoch++;
    this.changes.reset(Math.max(0, ...state.versions));
    this.notify();
  }

  /** Notifies the watchers. */
  notify(): void {
    this.changed.set(this.changed.value + 1);
  }

  get #existing(): CollectionMachines {
    if (this.#current === undefined) throw new TypeError("the group has no state machine yet");
    return this.#current;
  }
}

/** The state machine of a group: the machines of all its collections, in the order of the definition. */
export class CollectionStateMachine
  implements StateMachine<CollectionCommand, CollectionResult, "state", CollectionState>
{
  readonly machines: Machine<unknown>[];
  readonly versions: number[];
  readonly #collectionState: CollectionState;
  readonly #reader: SnapshotReader;

  constructor(collectionState: CollectionState, machines: Machine<unknown>[]) {
    this.#collectionState = collectionState;
    this.machines = machines;
    this.versions = machines.map(() => 0);
    this.#reader = new SnapshotReader(this);
    collectionState.start(this);
  }

  apply(command: CollectionCommand, context: ApplyContext): CollectionResult {
    const [only] = command;
    if (command.length > 1 || only === undefined) return this.#applyAll(command, context);
    const { position, session } = context;
    const [collection] = only;
    const events: unknown[] = [];
    try {
      const outcome = this.#machine(collection).apply(changeOf(only), events);
      this.#record({ collection, version: position, events, session });
      return { version: position, outcomes: [outcome] };
    } catch (error) {
      throw error instanceof RefusedChange ? new Rejection(error.message) : error;
    }
  }

  #applyAll(command: CollectionCommand, { position, session }: ApplyContext): CollectionResult {
    const before = this.#captureFor(command);
    const events = new Map<number, unknown[]>();
    try {
      const outcomes = command.map((part): ChangeOutcome => {
        const [collection] = part;
        const machine = this.#machine(collection);
        const collectionEvents = events.get(collection) ?? [];
        events.set(collection, collectionEvents);
        return machine.apply(changeOf(part), collectionEvents);
      });
      for (const [collection, collectionEvents] of events) {
        this.#record({ collection, version: position, events: collectionEvents, session });
      }
      return { version: position, outcomes };
    } catch (error) {
      for (const [collection, machine] of before) this.machines[collection] = machine;
      throw error instanceof RefusedChange ? new Rejection(error.message) : error;
    }
  }

  query(): CollectionState {
    return this.#collectionState;
  }

  snapshot(): Iterable<Uint8Array> {
    const machines = this.machines.map((machine) => machine.capture());
    return snapshotChunks({ machines, versions: [...this.versions] });
  }

  restore(chunk: Uint8Array): void {
    const state = this.#reader.take(chunk);
    if (state === "corrupt") {
      const message = "a snapshot is damaged: its content does not match its hash";
      throw new MosaikError("CORRUPT_DATA", message);
    }
    if (state === "more") return;
    for (const [at, version] of state.entries()) this.versions[at] = version;
  }

  begins(startsOver: boolean): void {
    this.#collectionState.replace(this, startsOver);
  }

  settled(): void {
    this.#collectionState.notify();
  }

  fingerprint(): Uint8Array {
    const collections = this.machines.map(({ fingerprint, size }) => [
      formatFingerprint(fingerprint),
      size,
    ]);
    return encodeId(
      digest("mosaik/collection-state", msgpackCodec.encode([collections, this.versions])),
    );
  }

  /** @throws RefusedChange */
  #machine(collection: number): Machine<unknown> {
    const machine = this.machines[collection];
    if (machine === undefined) throw new RefusedChange(`the group has no collection ${collection}`);
    return machine;
  }

  /** Copies of the machines that a command changes, to undo it if a part is refused. */
  #captureFor(command: CollectionCommand): Map<number, Machine<unknown>> {
    const captured = new Map<number, Machine<unknown>>();
    for (const [collection] of command) {
      const machine = this.machines[collection];
      if (machine && !captured.has(collection)) captured.set(collection, machine.capture());
    }
    return captured;
  }

  #record(change: ChangeEvent): void {
    if (change.events.length === 0) return;
    this.versions[change.collection] = change.version;
    this.#collectionState.changes.add(change);
  }
}

/** The events of one collection at one version. */
export interface ChangeEvent {
  readonly collection: number;
  readonly version: number;
  readonly events: unknown[];
  /** The client session of the writer. */
  readonly session: string | undefined;
}

/**
 * The latest changes of all collections of a group, for watchers. The oldest changes are dropped at a limit.
 *
 * 1. Changes are in the order of their versions.
 * 2. Every change with a version above `floor` is in the log.
 */
export class ChangeLog {
  readonly #changesMax: number;
  #entries: ChangeEvent[] = [];
  /** Number of the first entry. Numbers are never reused. */
  #first = 0;
  #changes = 0;
  #floor = 0;

  constructor(changesMax: number) {
    this.#changesMax = changesMax;
  }

  /** The number of the next entry. */
  get next(): number {
    return this.#first + this.#entries.length;
  }

  /** Changes up to this version may have been dropped. */
  get floor(): number {
    return this.#floor;
  }

  /** Adds a change, to that of the same collection and version if there is one: watchers see each version once. */
  add(entry: ChangeEvent): void {
    const { collection, version, events, session } = entry;
    this.#changes += events.length;
    for (let at = this.#entries.length - 1; this.#entries[at]?.version === version; at--) {
      const same = this.#entries[at];
      if (same?.collection === collection) return void same.events.push(...events);
    }
    // A copy: an array that has grown keeps room for 16 more.
    this.#entries.push({ collection, version, events: events.slice(), session });
    if (this.#changes > 2 * this.#changesMax) this.#trim();
  }

  /** Drops all changes, because the state at a version came from elsewhere. */
  reset(version: number): void {
    this.#first = this.next + 1;
    this.#entries = [];
    this.#changes = 0;
    this.#floor = version;
  }

  /** The entry with a number; `dropped` if it was dropped, `undefined` if it does not exist yet. */
  at(number: number): ChangeEvent | "dropped" | undefined {
    return number < this.#first ? "dropped" : this.#entries[number - this.#first];
  }

  /** The changes of a collection, the newest first. */
  *newest(collection: number): Generator<ChangeEvent> {
    for (let at = this.#entries.length - 1; at >= 0; at--) {
      const entry = this.#entries[at];
      if (entry?.collection === collection) yield entry;
    }
  }

  /** The number of the first entry after a version; `dropped` if that may have been dropped. */
  after(version: number): number | "dropped" {
    if (version < this.#floor) return "dropped";
    let low = 0;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#entries[middle]?.version ?? 0) <= version) low = middle + 1;
      else high = middle;
    }
    return this.#first + low;
  }

  /** Drops the older half at once, which is cheaper per change. Always keeps the latest entry. */
  #trim(): void {
    let count = 0;
    while (this.#changes > this.#changesMax && count < this.#entries.length - 1) {
      const oldest = this.#entries[count++];
      this.#changes -= oldest?.events.length ?? 0;
      this.#floor = oldest?.version ?? this.#floor;
    }
    this.#entries = this.#entries.slice(count);
    this.#first += count;
  }
}

/** Changes that are applied atomically, each with the number of its collection. */
export type CollectionCommand = readonly (readonly [
  collection: number,
  ...change: EncodedChange,
])[];

function changeOf(part: CollectionCommand[number]): EncodedChange {
  return part.slice(1) as unknown as EncodedChange; // all but the number of the collection
}

/** The result of a command. */
export interface CollectionResult {
  /** The log position of the command, which is the new version of the changed collections. */
  readonly version: number;
  /** One result per change. */
  readonly outcomes: readonly ChangeOutcome[];
}

/** Codec for commands in the log. */
export const commandCodec: Codec<CollectionCommand> = {
  id: "mosaik-collection-command/1",
  encode: (command) => msgpackCodec.encode(command),
  decode(bytes) {
    const decoded = msgpackCodec.decode(bytes);
    if (!decoded.ok) return decoded;
    return isCommand(decoded.value) ? ok(decoded.value) : malformed("the command");
  },
};

/** Codec for results, which members store to recognize repeated commands. */
export const resultCodec: Codec<CollectionResult> = {
  id: "mosaik-collection-result/1",
  encode: ({ version, outcomes }) =>
    msgpackCodec.encode([
      version,
      outcomes.map(({ applied, previous, more }) => [applied, previous ?? null, more ?? null]),
    ]),
  decode(bytes) {
    const decoded = msgpackCodec.decode(bytes);
    if (!decoded.ok) return decoded;
    const [version, outcomes] = Array.isArray(decoded.value) ? decoded.value : [];
    if (typeof version !== "number" || !Array.isArray(outcomes)) return malformed("the result");
    return ok({ version, outcomes: outcomes.map(outcomeOf) });
  },
};

function outcomeOf(value: unknown): ChangeOutcome {
  const [applied, previous, more] = Array.isArray(value) ? value : [];
  return {
    applied: applied === true,
    previous: previous instanceof Uint8Array ? previous : undefined,
    more: Array.isArray(more) ? more : undefined,
  };
}

function isCommand(value: unknown): value is CollectionCommand {
  if (!Array.isArray(value) || value.length === 0) return false;
  return value.every(
    (each) => Array.isArray(each) && Number.isSafeInteger(each[0]) && typeof each[1] === "string",
  );
}

function malformed(what: string): Result<never, MosaikError<"INVALID_VALUE">> {
  return fail(
    new MosaikError("INVALID_VALUE", `${what} of a collection is malformed`, {
      detail: "malformed",
    }),
  );
}
