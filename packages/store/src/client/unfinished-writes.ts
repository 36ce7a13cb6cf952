import type { Call, EngineCall } from "../engine/operation.ts";
import { afterAllKeys, type Key, type Range } from "../engine/table.ts";

// Reads do not pass through the log, so they would overtake the writes that their node has made before them. A read
// therefore stays on its node until those of them that concern its keys have ended, with whatever outcome.

/** The part of a collection that a call is about: some keys, a range, or `undefined` for all of it. */
type Scope = readonly Key[] | Range | undefined;

/**
 * What waits for a call that takes several requests, besides the later writes to its keys. For a `"write"`, the later
 * reads of those keys do. For a `"series"`, so do all later writes to its space. For a `"start"`, which fixes where a
 * reader of a log begins and may outlast an outage, nothing else does.
 */
export type StepsKind = "write" | "series" | "start";

/** A write to one collection, from its call until it and all before it in its {@link CollectionWrites} have ended. */
interface UnfinishedWrite {
  /** Its place in the order of the calls. */
  readonly position: number;
  readonly keys: readonly Key[] | undefined;
  readonly line: CollectionWrites;
  next: UnfinishedWrite | undefined;
  state: "under-way" | "ended" | "passed";
  /** Set once a read waits for it. */
  passing: PromiseWithResolvers<void> | undefined;
}

/** The writes to one collection, in the order of the calls. It is never empty. */
interface CollectionWrites {
  readonly name: string;
  readonly lane: Map<string, CollectionWrites>;
  first: UnfinishedWrite | undefined;
  last: UnfinishedWrite | undefined;
  /** The latest write that can change any key. */
  lastOfAll: UnfinishedWrite | undefined;
  /** The latest write to each key. Only a read fills it in, so a node that just writes does not pay for it. */
  latest: Map<Key, UnfinishedWrite> | undefined;
  /** The first write that is not in `latest` yet. */
  unindexed: UnfinishedWrite | undefined;
}

/** The plain writes that a client has begun and not ended. */
export class UnfinishedWrites {
  /** The writes that take one request. The data nodes answer those to one collection in order. */
  readonly #single = new Map<string, CollectionWrites>();
  /** The writes that take several requests, which must not keep the later single writes from passing. */
  readonly #stepwise = new Map<string, CollectionWrites>();
  /** The calls that later writes wait for, but no read does. */
  readonly #starts = new Map<string, CollectionWrites>();
  readonly #lanes = [this.#single, this.#stepwise];
  #lastPosition = 0;
  /** A transaction may still walk along the writes up to this position. */
  #linkedUpTo = 0;

  /** Notes the calls of one request. Pass the result to {@link end}. */
  begin(calls: readonly Call[]): UnfinishedWrite[] {
    const writes: UnfinishedWrite[] = [];
    for (const { collection, operation, input } of calls) {
      if (operation.access === "read") continue;
      const keys = operation.keysOf?.(input);
      if (keys?.length !== 0) writes.push(this.#append(this.#single, collection.name, keys));
    }
    return writes;
  }

  /** Notes a call that takes several requests. Without `keys`, it concerns any key. */
  beginSteps(
    kind: StepsKind,
    collection: string,
    keys: readonly Key[] | undefined,
  ): UnfinishedWrite[] {
    return [this.#append(kind === "start" ? this.#starts : this.#stepwise, collection, keys)];
  }

  /**
   * Returns a function that is true while a write to these keys would overtake a call that takes several requests. Only
   * the calls so far count, or a stream of new ones could keep the write waiting for ever.
   */
  holdOn(collection: string, scope: Scope): (() => boolean) | undefined {
    const earlier = [this.#stepwise, this.#starts].flatMap((lane) => {
      const line = lane.get(collection);
      return (line && latestIn(line, scope)) ?? [];
    });
    return earlier.length === 0 ? undefined : () => earlier.some(({ state }) => state !== "passed");
  }

  /** Does {@link holdOn} for the calls of one request. */
  holdOnCalls(calls: readonly Call[]): (() => boolean) | undefined {
    if (this.#stepwise.size === 0 && this.#starts.size === 0) return undefined;
    const holds = calls.flatMap((call) => this.holdOn(call.collection.name, scopeOf(call)) ?? []);
    return () => holds.some((isHeld) => isHeld());
  }

  end(writes: readonly UnfinishedWrite[]): void {
    for (const write of writes) {
      write.state = "ended";
      const { line } = write;
      while (line.first?.state === "ended") this.#pass(line.first);
    }
  }

  /** Resolves when the writes have ended that a call must see. It returns no promise if there are none. */
  before(call: Call): Promise<unknown> | undefined {
    if (this.#isEmpty) return undefined;
    let writes: UnfinishedWrite[] | undefined;
    for (const lane of this.#lanes) {
      const line = lane.get(call.collection.name);
      const write = line && latestIn(line, scopeOf(call));
      if (write !== undefined) writes = [...(writes ?? []), write];
    }
    return writes && passingOf(writes);
  }

  /** The writes so far, for a transaction that begins now, or `undefined` if all have ended. */
  soFar(): EarlierWrites | undefined {
    if (this.#isEmpty) return undefined;
    const position = this.#lastPosition;
    this.#linkedUpTo = position;
    const isEarlier = (write: UnfinishedWrite | undefined): write is UnfinishedWrite =>
      write !== undefined && write.position <= position;
    return {
      // Later writes may be waiting for a reservation of this very transaction, which it gets only after all earlier
      // writes have been applied. So it must not wait once those are gone.
      before: (call) =>
        this.#linesOf(call).some(({ first }) => isEarlier(first)) ? this.before(call) : undefined,
      missedFromNow: () => {
        const firsts = this.#lanes.flatMap((lane) => [...lane.values()].map(({ first }) => first));
        return (call) => {
          const scope = scopeOf(call);
          const missed: UnfinishedWrite[] = [];
          for (const first of firsts) {
            if (first?.line.name !== call.collection.name) continue;
            for (
              let write: UnfinishedWrite | undefined = first;
              isEarlier(write);
              write = write.next
            )
              if (overlaps(write.keys, scope)) missed.push(write);
          }
          return missed.length === 0 ? undefined : (passingOf(missed) ?? Promise.resolve());
        };
      },
    };
  }

  get #isEmpty(): boolean {
    return this.#single.size === 0 && this.#stepwise.size === 0;
  }

  #linesOf({ collection }: Call): CollectionWrites[] {
    return this.#lanes.flatMap((lane) => lane.get(collection.name) ?? []);
  }

  #append(
    lane: Map<string, CollectionWrites>,
    name: string,
    keys: readonly Key[] | undefined,
  ): UnfinishedWrite {
    let line = lane.get(name);
    if (line === undefined) {
      line = {
        name,
        lane,
        first: undefined,
        last: undefined,
        lastOfAll: undefined,
        latest: undefined,
        unindexed: undefined,
      };
      lane.set(name, line);
    }
    const position = ++this.#lastPosition;
    const write: UnfinishedWrite = {
      position,
      keys,
      line,
      next: undefined,
      state: "under-way",
      passing: undefined,
    };
    if (line.last !== undefined) line.last.next = write;
    line.last = write;
    line.first ??= write;
    line.unindexed ??= write;
    if (keys === undefined) line.lastOfAll = write;
    return write;
  }

  /** Takes the first write off its line. */
  #pass(write: UnfinishedWrite): void {
    const { line, next } = write;
    write.state = "passed";
    write.passing?.resolve();
    line.first = next;
    if (next === undefined) line.lane.delete(line.name);
    if (line.lastOfAll === write) line.lastOfAll = undefined;
    if (line.unindexed === write) line.unindexed = next;
    else
      for (const key of write.keys ?? [])
        if (line.latest?.get(key) === write) line.latest.delete(key);
    // The link would let one write that is still referred to keep all later ones in memory.
    if (write.position >= this.#linkedUpTo) write.next = undefined;
  }
}

/** The plain writes that were unfinished when a transaction began. All its reads must see them. */
export interface EarlierWrites {
  /** Resolves when those of them that concern a call have ended. It returns no promise if there are none. */
  before(call: Call): Promise<unknown> | undefined;
  /** Call it when an attempt chooses its version, which may lack the writes that are still unfinished. */
  missedFromNow(): MissedWrites;
}

/** Returns a promise if the version of an attempt may lack a write that concerns a call. A new attempt can then see it. */
export type MissedWrites = (call: Call) => Promise<unknown> | undefined;

/** Whether a write may change what a read returns. */
export function concerns(write: EngineCall, read: EngineCall): boolean {
  const { name } = read.collection;
  if (write.collection.name !== name) return write.alongside?.name === name;
  const keys = write.operation.keysOf?.(write.input);
  return keys?.length !== 0 && overlaps(keys, scopeOf(read));
}

function scopeOf({ operation, input }: EngineCall): Scope {
  return operation.keysOf?.(input) ?? operation.rangeOf?.(input);
}

function isKeyList(scope: Scope): scope is readonly Key[] {
  return Array.isArray(scope);
}

function contains({ start = "", end = afterAllKeys }: Range, key: Key): boolean {
  return key >= start && key < end;
}

function overlaps(keys: readonly Key[] | undefined, scope: Scope): boolean {
  if (keys === undefined || scope === undefined) return true;
  return keys.some((key) => (isKeyList(scope) ? scope.includes(key) : contains(scope, key)));
}

/** The latest write of a line that concerns a scope. When it has passed, so have all the others. */
function latestIn(line: CollectionWrites, scope: Scope): UnfinishedWrite | undefined {
  if (scope === undefined) return line.last;
  if (isKeyList(scope) && scope.length === 0) return undefined;
  line.latest ??= new Map();
  const { latest } = line;
  for (let write = line.unindexed; write !== undefined; write = write.next)
    for (const key of write.keys ?? []) latest.set(key, write);
  line.unindexed = undefined;

  let found = line.lastOfAll;
  const consider = (write: UnfinishedWrite | undefined): void => {
    if (write !== undefined && write.position > (found?.position ?? 0)) found = write;
  };
  if (isKeyList(scope)) for (const key of scope) consider(latest.get(key));
  else for (const [key, write] of latest) if (contains(scope, key)) consider(write);
  return found;
}

function passingOf(writes: readonly UnfinishedWrite[]): Promise<unknown> | undefined {
  const promises = writes.flatMap((write) => {
    if (write.state === "passed") return [];
    write.passing ??= Promise.withResolvers();
    return [write.passing.promise];
  });
  return promises.length > 1 ? Promise.all(promises) : promises[0];
}
