import type { Discovery } from "@mosaik/discovery";
import type { Groups, GroupTimings, GroupTuning } from "@mosaik/groups";
import { memoryStorage } from "@mosaik/groups/memory";
import type { PeerId } from "@mosaik/primitives";
import {
  checkInteger,
  checkOptions,
  checkType,
  Deadline,
  type OptionNames,
} from "@mosaik/primitives/internal";
import type { DataEngine, DataNode } from "@mosaik/store";
import {
  checkHeldSpaces,
  checkServedSpaces,
  type DataNodeWiring,
  defaultSpace,
  readNodeFile,
  wiredDataNode,
} from "@mosaik/store/internal";
import type {
  ComposeNodeOptions,
  Service,
  ServiceContext,
  ServiceFactory,
} from "@mosaik/transport";
import { checkSecrets } from "@mosaik/transport/internal";
import { usesMdns } from "@mosaik/transport/internal/libp2p";
import type { Libp2pTransportOptions } from "@mosaik/transport/libp2p";
import { diskQuotaBytes, memoryQuotaBytes } from "./default-quota.ts";

/** The options of `createNode` that make a node a data node. */
export interface DataOptions {
  /**
   * Whether this node stores the network's shared data: its collections, queues, locks, elections
   * and schedules. Default: a node with `dir` is a **data node** and stores them on disk. Any other
   * node is a **client**, which stores nothing and sends its requests to the data nodes.
   *
   * - `"memory"` makes the node a data node that keeps the data in memory. **The data is lost if a
   *   majority of the data nodes stops at once.** With `dir`, the node's identity and
   *   groups are still on disk. The data nodes of a key space cannot mix memory and disk.
   * - `false` makes a node with `dir` a client.
   */
  readonly data?: "memory" | false | undefined;
  /**
   * The key space that this data node may hold, or a list of up to 16. Each space has its own leader.
   * A name has up to 32 lower-case letters, digits and hyphens.
   *
   * Give all machines the same list. Data nodes on disk decide among themselves which of them hold
   * a space, and move its replicas when machines come and go. The others are clients of that space.
   * Every network needs the default space. A data node in memory holds every space that it lists.
   *
   * A node whose folder holds a space that is not listed here refuses to start.
   *
   * Default: `"default"`. A node without `space`, `founders`, `secret`, `admit`, `openNetwork` and `seeds` also keeps the data
   * of every other space, until it first sees a data node that serves one of them.
   */
  readonly space?: string | readonly string[] | undefined;
  /**
   * How many data nodes hold each of the spaces that this node lists, from 1 to 7. If the data nodes
   * of a space disagree, the highest value counts. It needs `dir`.
   *
   * Default: 3, however many data nodes or founders there are.
   */
  readonly replicas?: number | undefined;
  /**
   * The data nodes that bootstrap the default space together. The option is ignored once that
   * exists. A named space on disk starts when as many data nodes list it, but at most `replicas`.
   *
   * - A number `n`: the first `n` data nodes that meet. **Start at most `2 * n - 1` data nodes at
   *   once**, or two halves that cannot reach each other may each start a key space (split brain).
   * - A list of tags, each of which belongs to exactly one data node: only those data nodes
   *   bootstrap, however many others start with them.
   *
   * Default: 3. A node without `secret`, `admit`, `openNetwork` and `seeds` instead starts the key space alone and
   * immediately. If another process on this machine runs the key space or has left it in its
   * folder, the node joins as a spare. In memory and with a fixed port in `listen`, it first waits
   * three seconds for running data nodes that have it as their seed.
   */
  readonly founders?: number | readonly string[] | undefined;
  /**
   * Keeps this data node from bootstrapping the default space, even if it is one of the `founders`.
   * Set it on all data nodes after the network's first start. Otherwise founders that have all lost
   * their disks may start a second key space before the other data nodes find them (split brain).
   * Remove it to start again after all disks of the default space were lost.
   *
   * Named spaces start as usual. It needs `dir`. Default: false.
   */
  readonly joinOnly?: boolean | undefined;
  /**
   * How much shared data this data node can hold, in bytes. The spaces that it holds share this by
   * use, and each keeps its data and at least a quarter of an equal share. **The smallest share among the
   * voters of a space is its quota.** To raise a quota, start more data nodes, or restart them one by
   * one with a higher value. A data node that is too small for a space is given no copy of it.
   *
   * Each entry counts with its key, its value and an overhead of 352 bytes in memory or 64 bytes on
   * disk. The data nodes warn at 80% of the quota. At the quota, writes that grow the data fail
   * with `QUOTA_EXCEEDED`, while reads, deletes, expiry, locks, elections, schedules and existing
   * jobs keep working.
   *
   * Default on disk: 8 GiB, or a quarter of the disk if that is less. Default in memory: about a
   * quarter of the heap limit.
   */
  readonly quotaBytes?: number | undefined;
  /**
   * Drains this data node whenever it closes, for a disk that dies with its machine. That includes
   * the shutdown on SIGTERM, whose time `closeOnSignals` sets. It needs `dir`.
   *
   * The drain may take until 80% of the shutdown's `timeoutMs`, so allow for copying the data. If it
   * is refused or overdue, the node logs why and closes. Unlike the drain of `dataNode.leave()`, it
   * ends with a restart. Default: false, so a restart moves no data.
   */
  readonly leaveOnClose?: boolean | undefined;
}

/** `tuning.data` of `createNode`: the timings of a new key space, and the limits of its group. */
export interface DataTuning {
  /**
   * The Raft timings of a new key space. Default: a heartbeat every 250 ms, and an election after 1
   * to 1.5 seconds of silence. With slower timings, raise `leaseMs` too, or every change of leader will end all locks.
   */
  readonly timings?: Partial<GroupTimings> | undefined;
  /**
   * How long a data node may be away before its spaces are copied to others, in milliseconds. Make it
   * longer than a reboot, and give all data nodes the same value. Absences add up until the data node has
   * been present for this long without a break. Default: 120,000.
   */
  readonly replaceAfterMs?: number | undefined;
  /** Limits for experts, such as how often snapshots are taken. */
  readonly group?: GroupTuning | undefined;
}

/** A data node with neither a secret nor seeds, as other data nodes on its machine see it. */
export interface LocalDataNode {
  readonly network: string;
  /** A data node with several spaces has an entry for each. */
  readonly space: string;
  readonly peer: PeerId;
  readonly addresses: readonly string[];
  /** The folder of its data, or `undefined` if that is in memory. */
  readonly dir: string | undefined;
  readonly usesMdns: boolean;
}

/** A data node's entry in the register of data nodes on its machine. */
export interface LocalRegistration {
  /** The other data nodes of the space that run on this machine. */
  readonly running: readonly LocalDataNode[];
  /** A data node that has the key space already, or is about to start it. */
  readonly holder: { readonly dir: string | undefined; readonly isRunning: boolean } | undefined;
  /** Records that this node's folder has the key space, so that no other process starts a second one. */
  holdsData(): Promise<void>;
  close(): Promise<void>;
}

type FoundingOptions = Pick<DataNodeWiring, "founders" | "remedy">;
type Dependencies = { discovery: Discovery; groups: Groups };

const tuningNames: OptionNames<DataTuning> = { timings: true, replaceAfterMs: true, group: true };
const foundersDefault = 3;
/** How long a starting data node tries to reach the others on its machine, in milliseconds. */
const neighbourWaitMs = 5_000;

/** The options of `createNode` that decide whether a node keeps data, and how it finds the other data nodes. */
interface HostOptions
  extends DataOptions,
    Pick<ComposeNodeOptions, "network" | "secret" | "admit" | "openNetwork">,
    Omit<Libp2pTransportOptions, "tuning"> {
  readonly dir?: string | undefined;
  readonly seeds?: string | readonly string[] | undefined;
  readonly transport?: ComposeNodeOptions["transport"] | undefined;
  readonly tuning?: { readonly data?: DataTuning | undefined } | undefined;
}

/** @throws `TypeError` or `RangeError` if `data`, `space`, `replicas`, `founders`, `quotaBytes` or `tuning.data` is not valid. */
export function checkDataOptions(options: HostOptions): void {
  const { data, founders, tuning } = options;
  if (data !== undefined && data !== false && data !== "memory") {
    const got = typeof data === "string" ? `"${data}"` : String(data);
    throw new TypeError(
      `data must be "memory" or false, got ${got}; to keep the data on disk, leave it out and pass the folder as dir`,
    );
  }
  checkOptions("tuning.data", tuning?.data, tuningNames);
  const name = (["space", "replicas", "founders", "joinOnly", "quotaBytes"] as const).find(
    (one) => options[one] !== undefined && options[one] !== false,
  );
  if (name !== undefined && !isDataNode(options)) {
    throw new TypeError(
      `"${name}" has no effect on a node that keeps no data: leave it out, or make this a data node with ` +
        (data === false
          ? 'data: "memory", or with dir and without data: false'
          : 'dir or data: "memory"'),
    );
  }
  if (options.leaveOnClose && (data !== undefined || options.dir === undefined))
    throw new TypeError("`leaveOnClose` needs a data node on disk");
  checkServedSpaces({ ...options, replaceAfterMs: tuning?.data?.replaceAfterMs });
  if (founders === undefined) return;
  if (typeof founders === "number") return checkInteger("founders", founders, 1);
  const isList = Array.isArray(founders) && founders.every((tag) => typeof tag === "string");
  checkType("founders", "a number or a list of tags", founders, isList);
  if (founders.length === 0 || new Set(founders).size < founders.length || founders.includes("")) {
    throw new RangeError(
      `founders must list different tags, one for each founder, got ${JSON.stringify(founders)}`,
    );
  }
}

function isDataNode({ data, dir }: HostOptions): boolean {
  return data === "memory" || (data === undefined && dir !== undefined);
}

/** Whether a listen address, as `host:port` or as a multiaddr, is the same after a restart. */
function hasFixedPort(address: string): boolean {
  return /(:|\/tcp\/)[1-9]\d*(\/|$)/.test(address.replace(/^\/ip6\/[^/]+/, ""));
}

const diskEngine: DataEngine = async (files) => (await import("#platform")).sqliteEngine(files);

/**
 * The factory of `node.dataNode`, or `undefined` for a client.
 *
 * @param diskBytes - the size of the disk of `dir`.
 */
export function dataNodeOf(
  options: HostOptions,
  diskBytes: number | undefined,
): ServiceFactory<DataNode, Dependencies> | undefined {
  if (!isDataNode(options)) return undefined;
  const { founders, space, seeds = [], tuning, ...others } = options;
  const isInMemory = options.data === "memory";
  const dir = isInMemory ? undefined : options.dir;
  const spaces = checkServedSpaces(options);
  const hasSeeds = seeds.length > 0;
  const isOnLaptop =
    founders === undefined &&
    !hasSeeds &&
    !options.openNetwork &&
    options.admit === undefined &&
    checkSecrets(options.secret).length === 0;
  const withFounders = (start: Pick<DataNodeWiring, keyof FoundingOptions | "foundingBySpace">) => {
    const common: DataNodeWiring = {
      ...start,
      joinOnly: options.joinOnly,
      space,
      replicas: options.replicas,
      leaveOnClose: options.leaveOnClose,
      replaceAfterMs: tuning?.data?.replaceAfterMs,
      servesEverySpace: isOnLaptop && space === undefined,
      mayBeSeed: [options.listen ?? []].flat().some(hasFixedPort),
      storage: isInMemory ? memoryStorage() : undefined,
      engine: isInMemory ? undefined : diskEngine,
      quotaBytes:
        options.quotaBytes ?? (isInMemory ? memoryQuotaBytes() : diskQuotaBytes(diskBytes)),
      timings: tuning?.data?.timings,
      tuning: tuning?.data?.group,
    };
    return wiredDataNode(common);
  };
  const hasMdns = options.transport === undefined && usesMdns(others, hasSeeds);
  if (!isOnLaptop) {
    // A node that may yet find a running key space must take the time to look for it.
    const isLone = founders === 1 && !hasSeeds && !hasMdns;
    return withFounders({ founders: isLone ? "this-node" : (founders ?? foundersDefault) });
  }
  const alone = withFounders({ founders: "this-node" });
  // Nodes in memory that cannot find each other, such as those of tests that run in parallel, are separate networks.
  if (options.transport !== undefined || (isInMemory && !hasMdns)) return alone;
  return {
    ...alone,
    create: async (context, dependencies) => {
      const { registerDataNode } = await import("#platform");
      // The register must not record spaces for a node that will refuse to start.
      const { storage } = dependencies.groups;
      if (dir !== undefined) await checkHeldSpaces(storage, await readNodeFile(storage), spaces);
      const { peer, addresses } = context;
      const local = { network: options.network, peer, addresses: addresses.value, dir };
      const registrations = new Map<string, LocalRegistration>();
      try {
        for (const name of spaces) {
          const registration = await registerDataNode({ ...local, space: name, usesMdns: hasMdns });
          if (registration !== undefined) registrations.set(name, registration);
        }
        const running = [...registrations.values()].flatMap((one) => one.running);
        await meet(context, dependencies.discovery, running);
        const foundingBySpace = new Map(
          Array.from(registrations, ([name, one]) => [name, startOf(one)]),
        );
        // Without a register, only mDNS can find another data node, and that takes time.
        const factory = withFounders({ founders: 1, foundingBySpace });
        return keepRegistered(context, await factory.create(context, dependencies), registrations);
      } catch (error) {
        await closeAll(registrations);
        throw error;
      }
    },
  };
}

/** Who starts the key space, given the other data nodes of this machine. */
function startOf({ holder }: LocalRegistration): FoundingOptions {
  if (holder === undefined) return { founders: "this-node" };
  // Data in memory can vanish. This node joins the running key space, and starts one only if no member has it any more.
  if (holder.dir === undefined) return { founders: 1 };
  const remedy = holder.isRunning
    ? `the process with the folder ${holder.dir} keeps this network's data; check that it still runs`
    : `this network's data is in ${holder.dir}, so this node does not start a second copy. Start the process with ` +
      "that folder, or use another network name. To begin without that data, delete that folder and start this node " +
      "again, or pass founders: 1";
  return { founders: "another-node", remedy };
}

/** Connects to the other data nodes of this machine, which works even if mDNS does not. */
async function meet(
  context: ServiceContext,
  discovery: Discovery,
  others: readonly LocalDataNode[],
): Promise<void> {
  if (others.length === 0) return;
  const deadline = new Deadline(context.clock, neighbourWaitMs, { signal: context.signal });
  const { signal } = deadline;
  const meetings = others.map(async ({ peer, addresses }) => {
    try {
      await Promise.any(addresses.map((address) => context.connect(address, { signal })));
      await discovery.sync(peer, { signal });
    } catch (error) {
      context.log.info("another data node of this machine does not answer", { peer, error });
    }
  });
  await Promise.all(meetings);
  deadline[Symbol.dispose]();
}

/** Keeps the register up to date for as long as the data node runs. */
function keepRegistered(
  context: ServiceContext,
  node: DataNode & Service,
  registrations: ReadonlyMap<string, LocalRegistration>,
): DataNode & Service {
  for (const [space, { group }] of node.spaces) {
    const registration = registrations.get(space);
    if (registration === undefined) continue;
    if (registration.holder?.isRunning === false && group.status.value.instance === "") {
      const facts = space === defaultSpace ? undefined : { space };
      context.log.warn(`the key space has not started: ${startOf(registration).remedy}`, facts);
    }
    Promise.resolve(group.when.online()).then(
      () =>
        registration.holdsData().catch((error: unknown) => {
          context.log.warn("cannot update the register of this machine's data nodes", { error });
        }),
      () => {}, // the data node has closed first
    );
  }
  return {
    when: node.when,
    get group() {
      return node.group;
    },
    get spaces() {
      return node.spaces;
    },
    get settled() {
      return node.settled;
    },
    get unreadySpace() {
      return node.unreadySpace;
    },
    get awaitsHolders() {
      return node.awaitsHolders;
    },
    leave: (options) => node.leave(options),
    close: () => node.close().finally(() => closeAll(registrations)),
  };
}

async function closeAll(registrations: ReadonlyMap<string, LocalRegistration>): Promise<void> {
  await Promise.all(Array.from(registrations.values(), (one) => one.close()));
}
