import { type GroupSettings, type GroupStatus, writerOf } from "@mosaik/groups";
import {
  type Condition,
  checkOptions,
  condition,
  type GroupId,
  MosaikError,
  type Watch,
  WatchSource,
  waitOptions,
} from "@mosaik/primitives";
import type {
  Collection,
  CollectionChange,
  CollectionConditions,
  CollectionReadOptions,
  CollectionStatus,
  ReadResult,
  WaitOptions,
  WatchOptions,
} from "./collection.ts";
import { formatFingerprint } from "./fingerprint.ts";
import type { Machine } from "./machine.ts";
import type { CollectionAccess } from "./operations.ts";
import type { CollectionState } from "./state.ts";

/** The handle of a collection. `State` is the machine of its kind, which is also its view. */
export class CollectionHandle<State extends Machine<never>, View, Event>
  implements Collection<View, Event>
{
  readonly name: string;
  readonly group: GroupId;
  readonly when: CollectionConditions;
  /** Access to the group. Not for users. */
  protected readonly access: CollectionAccess;
  readonly #status: WatchSource<CollectionStatus>;
  #closed = false;

  constructor(access: CollectionAccess) {
    const { group } = access;
    this.access = access;
    this.name = access.name;
    this.group = group.id;
    this.#status = new WatchSource(this.#statusNow());
    group.status.subscribe(
      () => this.#status.setLater(() => this.#statusNow()),
      () => this.#end(),
    );
    this.when = {
      online: (options) => {
        checkOptions("when.online()", options, waitOptions);
        return condition(this.#status, ({ online }) => online, options);
      },
      settled: (options) => {
        checkOptions("when.settled()", options, waitOptions);
        return condition(this.#status, ({ settled }) => settled, options);
      },
      offline: (options) => {
        checkOptions("when.offline()", options, waitOptions);
        return condition(this.#status, ({ online }) => !online, options);
      },
      reaches: (version, options) => {
        checkOptions("when.reaches()", options, waitOptions);
        return this.#reaches(version, options);
      },
      updated: (options) => {
        checkOptions("when.updated()", options, waitOptions);
        const { version } = this;
        return condition(this.#status, (status) => status.version > version, options);
      },
    };
  }

  get status(): Watch<CollectionStatus> {
    return this.#status;
  }

  get version(): number {
    const { collectionState, collection } = this.access;
    return collectionState.versions[collection] ?? 0;
  }

  get hash(): string {
    return formatFingerprint(this.machine.fingerprint);
  }

  view(): View {
    return this.machine.capture() as unknown as View; // each kind of machine implements its view
  }

  async read(options: CollectionReadOptions = {}): Promise<ReadResult<View>> {
    checkOptions("read()", options, { consistency: true, signal: true });
    const { staleMs } = await this.access.group.query("state", options);
    return { view: this.view(), version: this.version, staleMs };
  }

  watch(options: WatchOptions = {}): AsyncIterable<CollectionChange<View, Event>> {
    checkOptions("watch()", options, { after: true, signal: true });
    const { group, collectionState, collection } = this.access;
    const { after: from = this.version, signal } = options;
    return watchChanges<View, Event>({
      collectionState,
      collection,
      from,
      signal,
      over: () => (this.#closed ? "closed" : stopped(group.status.value)),
      whenOver: (look) =>
        group.status.subscribe(({ state }) => {
          if (state !== "running") look();
        }, look),
    });
  }

  async configure(
    settings: Partial<GroupSettings>,
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<void> {
    checkOptions("configure()", options, waitOptions);
    await this.access.group.configure(settings, options);
  }

  async leave(): Promise<void> {
    await this.access.group.leave();
  }

  close(): Promise<void> {
    return this.access.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** The current state. */
  protected get machine(): State {
    const { collectionState, collection } = this.access;
    return collectionState.machines[collection] as State; // created by the definition
  }

  #reaches(version: number, options: WaitOptions = {}): Condition {
    return this.access.group.when.committed(version, options);
  }

  #end(): void {
    this.#closed = true;
    this.#status.set(this.#statusNow());
    this.#status.close();
  }

  #statusNow(): CollectionStatus {
    const status = collectionStatus(this.access);
    return this.#closed ? { ...status, state: "closed", online: false } : status;
  }
}

/** The reason why a member has stopped; `undefined` if it is running. */
export function stopped({
  state,
  reason,
  haltedBy,
}: GroupStatus): MosaikError | "closed" | undefined {
  if (state === "running") return undefined;
  if (state === "closed") return "closed";
  const code = haltedBy === "check" ? "HALTED" : "STORAGE_FAILED";
  return new MosaikError(code, `this member has stopped: ${reason}`, { data: { reason } });
}

/** The current status of a collection. */
export function collectionStatus({
  group,
  isReader,
  durability,
  collectionState,
  collection,
}: CollectionAccess): CollectionStatus {
  const { state, reason, role, online, members, lag, settled, conflicts } = group.status.value;
  const machine = collectionState.machines[collection];
  return {
    state,
    reason,
    role: isReader ? "reader" : role,
    online,
    members,
    version: collectionState.versions[collection] ?? 0,
    size: machine?.size ?? 0,
    hash: formatFingerprint(machine?.fingerprint ?? [0, 0]),
    lag,
    durability,
    settled,
    conflicts,
  };
}

/** Settings of {@link watchChanges}. */
interface WatcherInit {
  readonly collectionState: CollectionState;
  /** Number of the collection in its group. */
  readonly collection: number;
  /** The version after which to start. */
  readonly from: number;
  readonly signal: AbortSignal | undefined;
  /** Returns `closed` or an error if the watch is over. */
  readonly over: () => MosaikError | "closed" | undefined;
  /** Calls `look` when the result of `over` may have changed. */
  readonly whenOver: (look: () => void) => Disposable;
}

/**
 * Iterates over the changes of a collection. Stores only its position in the change log. A watcher that is too
 * slow gets a `resync`.
 */
async function* watchChanges<View, Event>(
  init: WatcherInit,
): AsyncGenerator<CollectionChange<View, Event>> {
  const { collectionState, collection, signal } = init;
  const { changes } = collectionState;
  let seen = init.from;
  let next = changes.after(seen);
  let { epoch } = collectionState;
  for (;;) {
    const over = init.over();
    if (signal?.aborted || over === "closed") return;
    if (over !== undefined) throw over;
    const event = next === "dropped" ? next : changes.at(next);
    if (event === undefined) await nextChange(init);
    else if (event === "dropped") {
      next = changes.next;
      const version = collectionState.versions[collection] ?? 0;
      if (version <= seen && epoch === collectionState.epoch) continue;
      ({ epoch } = collectionState);
      seen = version;
      yield { kind: "resync", version, view: captured<View>(collectionState.machines[collection]) };
    } else {
      next = Number(next) + 1;
      if (event.collection !== collection || event.version <= seen) continue;
      seen = event.version;
      const machine = collectionState.machines[collection];
      // The events come from a machine of this collection, so they match its definition.
      const changes = event.events.map((each) => machine?.readEvent(each) as Event);
      const { session } = event;
      const by = session === undefined ? {} : { by: writerOf(session) };
      yield { kind: "changed", version: seen, changes, ...by };
    }
  }
}

/** A copy of a collection's machine, which is also the view that its definition declares. */
function captured<View>(machine: Machine<unknown> | undefined): View {
  return machine?.capture() as View;
}

async function nextChange({ collectionState, signal, whenOver }: WatcherInit): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const look = (): void => resolve();
  const changing = collectionState.changed.subscribe(look, look);
  const ending = whenOver(look);
  signal?.addEventListener("abort", look);
  try {
    await promise;
  } finally {
    changing[Symbol.dispose]();
    ending[Symbol.dispose]();
    signal?.removeEventListener("abort", look);
  }
}
