import { type Discovery, isAllowed } from "@mosaik/discovery";
import {
  defineMachine,
  type GroupKey,
  type Groups,
  type GroupTimings,
  type GroupTuning,
  type JoinOptions,
  type LogStorage,
  type MachineDefinition,
  type Preference,
} from "@mosaik/groups";
import { memoryStorage } from "@mosaik/groups/memory";
import {
  checkDefinition,
  checkOptions,
  checkType,
  digest,
  encodeHex,
  MosaikError,
  type OptionNames,
} from "@mosaik/primitives";
import type { Service, ServiceContext, ServiceFactory } from "@mosaik/transport";
import type { CollectionDefinition, CollectionVersions } from "./definition.ts";
import { collectionsMetrics, describeCollections, type OpenCollections } from "./diagnostics.ts";
import type { CollectionAccess } from "./operations.ts";
import {
  type CollectionCommand,
  type CollectionResult,
  CollectionState,
  CollectionStateMachine,
  commandCodec,
  resultCodec,
} from "./state.ts";

/**
 * Creates the collections service for the `services` of a node: replicated collections over groups.
 * @example
 * ```ts
 * import { collections } from "@mosaik/collections";
 *
 * console.log(collections().dependencies); // [ 'discovery', 'groups' ]
 * ```
 */
export function collections(
  options?: Record<string, never>,
): ServiceFactory<Collections, { discovery: Discovery; groups: Groups }> {
  checkOptions("collections()", options, {});
  return {
    dependencies: ["discovery", "groups"],
    create: (context, { discovery, groups }) => new CollectionsService(context, discovery, groups),
  };
}

class CollectionsService implements Collections {
  readonly #context: ServiceContext;
  readonly #discovery: Discovery;
  readonly #groups: Groups;
  readonly #open = new Set<OpenCollections>();
  /** Storage of collections in memory that are given none. */
  readonly #memory = memoryStorage();
  readonly #process: string;
  #closing: Promise<void> | undefined;

  constructor(context: ServiceContext, discovery: Discovery, groups: Groups) {
    this.#context = context;
    this.#discovery = discovery;
    this.#groups = groups;
    this.#process = encodeHex(context.random.bytes(6));
    describeCollections(context, this.#open);
  }

  async writer<Reader, Writer>(
    definition: CollectionDefinition<Reader, Writer>,
    options: OpenOptions & { readonly preference?: "normal" | "reluctant" | "observer" },
  ): Promise<Writer> {
    checkOpening(definition, options);
    checkOptions("writer()", options, { ...openOptions, preference: true });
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
      throw new MosaikError("NOT_ALLOWED", message);
    }
    const access = await this.#join(definition, options, options.preference, false);
    return definition.writer(access);
  }

  async reader<Reader, Writer>(
    definition: CollectionDefinition<Reader, Writer>,
    options: OpenOptions,
  ): Promise<Reader> {
    checkOpening(definition, options);
    checkOptions("reader()", options, openOptions);
    return definition.reader(await this.#join(definition, options, "observer", true));
  }

  close(): Promise<void> {
    this.#closing ??= Promise.all([...this.#open].map(({ access }) => access.close())).then(
      () => {},
    );
    return this.#closing;
  }

  #storageOf(
    { durability }: CollectionDefinition<unknown, unknown>,
    { storage }: OpenOptions,
  ): LogStorage {
    return storage ?? (durability === "memory" ? this.#memory : this.#groups.storage);
  }

  async #join(
    definition: CollectionDefinition<unknown, unknown>,
    options: OpenOptions,
    preference: Preference | undefined,
    isReader: boolean,
  ): Promise<CollectionAccess> {
    if (this.#closing !== undefined) {
      throw new MosaikError("CLOSED", "the collections service is closed");
    }
    const { name, durability, collections: parts } = definition;
    const { key, founders, timings, tuning, allow, prefer } = options;
    const machine = machineOf(definition, new CollectionState());
    const group = await this.#groups.join({
      ...given({ founders, timings, tuning, allow, prefer, preference }),
      key,
      storage: this.#storageOf(definition, options),
      machine,
    });
    // If this node already is a member of the group, its state machine uses an earlier state object.
    const { value: collectionState } = await group.query("state");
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
    const handle = { group, collectionState, collection: 0, beforeWrite, beforeClose, close };
    const access = { name, durability, isReader, ...handle, ...node };
    const open = { access, parts };
    this.#open.add(open);
    const measure = meterOf(this.#context, open);
    measure();
    group.status.subscribe(measure, () => this.#open.delete(open));
    return access;
  }
}

function checkOpening(definition: unknown, options: unknown): void {
  checkDefinition(definition, "defineMap");
  const isObject = typeof options === "object" && options !== null;
  checkType("the second argument", "an object with the `key` of the group", options, isObject);
}

/** A function that updates the metrics of a group's collections. */
function meterOf({ meter }: ServiceContext, { access, parts }: OpenCollections): () => void {
  const gauges = parts.map(({ name }) => {
    const label = `${name} ${access.group.id.slice(0, 8)}`;
    const { items, version } = collectionsMetrics;
    return { items: meter.gauge(items, label), version: meter.gauge(version, label) };
  });
  return () => {
    for (const [collection, { items, version }] of gauges.entries()) {
      items.set(access.collectionState.machines[collection]?.size ?? 0);
      version.set(access.collectionState.versions[collection] ?? 0);
    }
  };
}

/** The state machine of a definition, with all its versions. */
function machineOf(
  { signature, collections, versions, allow }: CollectionDefinition<unknown, unknown>,
  collectionState: CollectionState,
): CollectionMachineDefinition {
  const latest = collections.map((part) => part.machine().content);
  const first = versions[0]?.version ?? 0;
  const define = (
    previous: CollectionMachineDefinition | undefined,
    { version, collections: parts }: CollectionVersions["versions"][number],
  ): CollectionMachineDefinition =>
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
        new CollectionStateMachine(
          collectionState,
          parts.map((part, at) => part.machine(latest[at])),
        ),
    });
  return versions.reduce(define, undefined) as CollectionMachineDefinition; // there is a version
}

type CollectionMachineDefinition = MachineDefinition<
  CollectionCommand,
  CollectionResult,
  "state",
  CollectionState
>;

/** The name of a signature's state machine: a hash, because names have a maximum length. */
function machineName(signature: string): string {
  return `mosaik/collection/${digest("mosaik/collection", signature)}`;
}

/** The options that are defined. All others get their defaults. */
function given<Options extends object>(options: Options): Present<Options> {
  const present = Object.entries(options).filter(([, value]) => value !== undefined);
  return Object.fromEntries(present) as Present<Options>; // created from its entries
}

type Present<Options> = { [Name in keyof Options]?: Exclude<Options[Name], undefined> };

/** The collections service of a node. */
export interface Collections extends Service {
  /**
   * Opens a collection for reading and writing. The node joins the group of the collection, or creates it if there is
   * none. Opening a collection again returns another handle. Resolves when the storage is open; use `when.online`
   * to wait for a leader.
   *
   * @throws `CLOSED`, `ALREADY_EXISTS` or `STORAGE_FAILED`; `TypeError`
   * if the storage does not match the durability of the definition; `RangeError` if an option is out of
   * range.
   */
  writer<Reader, Writer>(
    definition: CollectionDefinition<Reader, Writer>,
    options: OpenOptions & {
      /**
       * `reluctant`: becomes leader only if no other writer can. `observer`: writes but never votes, for
       * workers and browsers that come and go. Default: `normal`; in browsers `observer`.
       */
      readonly preference?: "normal" | "reluctant" | "observer";
    },
  ): Promise<Writer>;
  /**
   * Opens a collection for reading. The node has the complete state, kept up to date, and never votes.
   *
   * @throws as `writer`, except that the storage can have any durability.
   */
  reader<Reader, Writer>(
    definition: CollectionDefinition<Reader, Writer>,
    options: OpenOptions,
  ): Promise<Reader>;
}

/** Options of `collections.writer()` and `collections.reader()`. */
export interface OpenOptions {
  /**
   * The key of the group, which all members share and other nodes must not know. Several collections can have the
   * same key.
   */
  readonly key: GroupKey | readonly GroupKey[];
  /**
   * Storage for the log and snapshots of this member: `fileStorage` of `@mosaik/groups/node` for collections with
   * the durability `fsync`, `memoryStorage` of `@mosaik/groups/memory` for others. Default: the `dir` of the
   * node for `fsync`, memory for others.
   */
  readonly storage?: LogStorage;
  /**
   * The number of writers, or the writers, that must be present to create the collection. Required for writers of
   * collections with the durability `fsync`; default for others: 1. See `JoinOptions` of `@mosaik/groups`.
   */
  readonly founders?: JoinOptions<never, never, never, never>["founders"];
  /**
   * Timings of a new group. Default: those of `@mosaik/groups`; use `lanTimings` in one data centre.
   * `mosaik groups configure` changes them later.
   */
  readonly timings?: Partial<GroupTimings>;
  /** Limits of the group for experts, such as `minVoters` and how often snapshots are taken. */
  readonly tuning?: GroupTuning;
  /** Nodes that may be members in addition to knowing the key. Default: all. */
  readonly allow?: JoinOptions<never, never, never, never>["allow"];
  /** The members that an observer receives the state from, such as the `nearest` ones. Default: `least-busy`. */
  readonly prefer?: JoinOptions<never, never, never, never>["prefer"];
}

const openOptions: OptionNames<OpenOptions> = {
  key: true,
  storage: true,
  founders: true,
  timings: true,
  tuning: true,
  allow: true,
  prefer: true,
};
