import { type Discovery, isAllowed } from "@mosaik/discovery";
import {
  defineMachine,
  type GroupKey,
  type GroupLimits,
  type Groups,
  type GroupTimings,
  type JoinOptions,
  type LogStorage,
  type MachineDefinition,
  type Preference,
} from "@mosaik/groups";
import { memoryStorage } from "@mosaik/groups/memory";
import { checkDefinition, checkType, digest, encodeHex } from "@mosaik/primitives";
import type { Service, ServiceContext, ServiceFactory } from "@mosaik/transport";
import type { StoreDefinition, StoreVersions } from "./definition.ts";
import { describeStores, type OpenStores, storesMetrics } from "./diagnostics.ts";
import { StoreError } from "./errors.ts";
import { type StoreAccess, storeError } from "./operations.ts";
import {
  commandCodec,
  resultCodec,
  type StoreCommand,
  type StoreResult,
  StoreState,
  StoreStateMachine,
} from "./state.ts";

/**
 * Creates the stores service for the `services` of a node: replicated collections over groups.
 * @example
 * ```ts
 * import { stores } from "@mosaik/collections";
 *
 * console.log(stores().dependencies); // [ 'discovery', 'groups' ]
 * ```
 */
export function stores(): ServiceFactory<Stores, { discovery: Discovery; groups: Groups }> {
  return {
    dependencies: ["discovery", "groups"],
    create: (context, { discovery, groups }) => new StoresService(context, discovery, groups),
  };
}

class StoresService implements Stores {
  readonly #context: ServiceContext;
  readonly #discovery: Discovery;
  readonly #groups: Groups;
  readonly #open = new Set<OpenStores>();
  /** Storage of stores in memory that are given none. */
  readonly #memory = memoryStorage();
  readonly #process: string;
  #closing: Promise<void> | undefined;

  constructor(context: ServiceContext, discovery: Discovery, groups: Groups) {
    this.#context = context;
    this.#discovery = discovery;
    this.#groups = groups;
    this.#process = encodeHex(context.random.bytes(6));
    describeStores(context, this.#open);
  }

  async writer<Reader, Writer>(
    definition: StoreDefinition<Reader, Writer>,
    options: OpenOptions & { readonly preference?: "normal" | "reluctant" | "observer" },
  ): Promise<Writer> {
    checkOpening(definition, options);
    const { durability, name } = definition;
    if (this.#storageOf(definition, options).durable !== (durability === "fsync")) {
      const expected =
        durability === "fsync"
          ? "pass `dir` to createNode, or use fileStorage()"
          : "use memoryStorage(), or leave it out";
      throw new TypeError(
        `the storage does not match the durability "${durability}" of "${name}": ${expected}`,
      );
    }
    const { write } = definition.allow ?? {};
    const me = { ...this.#discovery.catalog.value.me, rttMs: 0 };
    if (write !== undefined && !(await isAllowed(write, me, this.#context))) {
      const message = `this node may not write "${name}": it lacks what \`allow.write\` asks for, such as a ticket`;
      throw new StoreError("STORE_NOT_ALLOWED", message, { retryable: true });
    }
    const access = await this.#join(definition, options, options.preference, false);
    return definition.writer(access);
  }

  async reader<Reader, Writer>(
    definition: StoreDefinition<Reader, Writer>,
    options: OpenOptions,
  ): Promise<Reader> {
    checkOpening(definition, options);
    return definition.reader(await this.#join(definition, options, "observer", true));
  }

  close(): Promise<void> {
    this.#closing ??= Promise.all([...this.#open].map(({ access }) => access.close())).then(
      () => {},
    );
    return this.#closing;
  }

  #storageOf(
    { durability }: StoreDefinition<unknown, unknown>,
    { storage }: OpenOptions,
  ): LogStorage {
    return storage ?? (durability === "memory" ? this.#memory : this.#groups.storage);
  }

  async #join(
    definition: StoreDefinition<unknown, unknown>,
    options: OpenOptions,
    preference: Preference | undefined,
    isReader: boolean,
  ): Promise<StoreAccess> {
    if (this.#closing !== undefined) {
      throw new StoreError("STORE_CLOSED", "the stores service is closed");
    }
    const { name, durability, stores: parts } = definition;
    const { key, founders, minVoters, timings, limits, admit, prefer } = options;
    const machine = machineOf(definition, new StoreState());
    try {
      const group = await this.#groups.join({
        ...given({ founders, minVoters, timings, limits, admit, prefer, preference }),
        key,
        storage: this.#storageOf(definition, options),
        machine,
      });
      // If this node already is a member of the group, its state machine uses an earlier state object.
      const { value: storeState } = await group.query("state");
      const node = {
        context: this.#context,
        catalog: this.#discovery.catalog,
        process: this.#process,
      };
      const beforeClose = new Set<() => Promise<void>>();
      const beforeWrite = new Set<() => void>();
      const close = async (): Promise<void> => {
        if (beforeClose.size > 0) await Promise.all([...beforeClose].map((each) => each()));
        await group.close();
      };
      const handle = { group, storeState, store: 0, beforeWrite, beforeClose, close };
      const access = { name, durability, isReader, ...handle, ...node };
      const open = { access, parts };
      this.#open.add(open);
      const measure = meterOf(this.#context, open);
      measure();
      group.status.subscribe(measure, () => this.#open.delete(open));
      return access;
    } catch (error) {
      throw storeError(error);
    }
  }
}

function checkOpening(definition: unknown, options: unknown): void {
  checkDefinition(definition, "defineMap");
  const isObject = typeof options === "object" && options !== null;
  checkType("the second argument", "an object with the `key` of the group", options, isObject);
}

/** A function that updates the metrics of a group's collections. */
function meterOf({ meter }: ServiceContext, { access, parts }: OpenStores): () => void {
  const gauges = parts.map(({ name }) => {
    const label = `${name} ${access.group.id.slice(0, 8)}`;
    const { items, version } = storesMetrics;
    return { items: meter.gauge(items, label), version: meter.gauge(version, label) };
  });
  return () => {
    for (const [store, { items, version }] of gauges.entries()) {
      items.set(access.storeState.machines[store]?.size ?? 0);
      version.set(access.storeState.versions[store] ?? 0);
    }
  };
}

/** The state machine of a definition, with all its versions. */
function machineOf(
  { signature, stores, versions, allow }: StoreDefinition<unknown, unknown>,
  storeState: StoreState,
): StoreMachineDefinition {
  const latest = stores.map((part) => part.machine().content);
  const first = versions[0]?.version ?? 0;
  const define = (
    previous: StoreMachineDefinition | undefined,
    { version, stores: parts }: StoreVersions["versions"][number],
  ): StoreMachineDefinition =>
    defineMachine(machineName(signature), {
      version: 1 + version - first, // the name contains the first one
      ...(previous && { previous }),
      ...(allow && { allow }),
      commandCodec,
      resultCodec,
      sharesPositions: true,
      sameResult: ({ outcomes: one }, { outcomes: other }) =>
        one.every(({ applied }, at) => applied === other[at]?.applied),
      create: () =>
        new StoreStateMachine(
          storeState,
          parts.map((part, at) => part.machine(latest[at])),
        ),
    });
  return versions.reduce(define, undefined) as StoreMachineDefinition; // there is a version
}

type StoreMachineDefinition = MachineDefinition<StoreCommand, StoreResult, "state", StoreState>;

/** The name of a signature's state machine: a hash, because names have a maximum length. */
function machineName(signature: string): string {
  return `mosaik/store/${digest("mosaik/store", signature)}`;
}

/** The options that are defined. All others get their defaults. */
function given<Options extends object>(options: Options): Present<Options> {
  const present = Object.entries(options).filter(([, value]) => value !== undefined);
  return Object.fromEntries(present) as Present<Options>; // created from its entries
}

type Present<Options> = { [Name in keyof Options]?: Exclude<Options[Name], undefined> };

/** The stores service of a node. */
export interface Stores extends Service {
  /**
   * Opens a store for reading and writing. The node joins the group of the store, or creates it if there is
   * none. Opening a store again returns another handle. Resolves when the storage is open; use `when.online`
   * to wait for a leader.
   *
   * @throws StoreError with `STORE_CLOSED`, `STORE_OPENED_OTHERWISE` or `STORE_STORAGE_FAILED`; `TypeError`
   * if the storage does not match the durability of the definition; `RangeError` if an option is out of
   * range.
   */
  writer<Reader, Writer>(
    definition: StoreDefinition<Reader, Writer>,
    options: OpenOptions & {
      /**
       * `reluctant`: becomes leader only if no other writer can. `observer`: writes but never votes, for
       * workers and browsers that come and go. Default: `normal`; in browsers `observer`.
       */
      readonly preference?: "normal" | "reluctant" | "observer";
    },
  ): Promise<Writer>;
  /**
   * Opens a store for reading. The node has the complete state, kept up to date, and never votes.
   *
   * @throws as `writer`, except that the storage can have any durability.
   */
  reader<Reader, Writer>(
    definition: StoreDefinition<Reader, Writer>,
    options: OpenOptions,
  ): Promise<Reader>;
}

/** Options of `stores.writer()` and `stores.reader()`. */
export interface OpenOptions {
  /**
   * The key of the group, which all members share and other nodes must not know. Several stores can have the
   * same key.
   */
  readonly key: GroupKey | readonly GroupKey[];
  /**
   * Storage for the log and snapshots of this member: `fileStorage` of `@mosaik/groups/node` for stores with
   * the durability `fsync`, `memoryStorage` of `@mosaik/groups/memory` for others. Default: the `dir` of the
   * node for `fsync`, memory for others.
   */
  readonly storage?: LogStorage;
  /**
   * The number of writers, or the writers, that must be present to create the store. Required for writers of
   * stores with the durability `fsync`; default for others: 1. See `JoinOptions` of `@mosaik/groups`.
   */
  readonly founders?: JoinOptions<never, never, never, never>["founders"];
  /**
   * Smallest number of voters of a new group. Writers that do not answer lose their vote as long as more
   * remain. Default: 2.
   */
  readonly minVoters?: number;
  /**
   * Timings of a new group. Default: those of `@mosaik/groups`; use `lanTimings` in one data centre.
   * `mosaik groups configure` changes them later.
   */
  readonly timings?: Partial<GroupTimings>;
  readonly limits?: Partial<GroupLimits>;
  /** Nodes that may be members in addition to knowing the key. Default: all. */
  readonly admit?: JoinOptions<never, never, never, never>["admit"];
  /** The members that an observer receives the state from, such as the `nearest` ones. Default: `least-busy`. */
  readonly prefer?: JoinOptions<never, never, never, never>["prefer"];
}
