import { discovery } from "@mosaik/discovery";
import { diagnostics, type ServiceContext } from "@mosaik/transport";
import {
  runnerFor,
  SimulatedNetwork,
  type SimulatedNode,
} from "../../../discovery/test/simulated-network.ts";
import {
  type Group,
  groups,
  type JoinOptions,
  type MachineDefinition,
  type QueryName,
  type QueryOutput,
} from "../../src/index.ts";
import {
  type DiskCall,
  type DiskCallResult,
  MemoryDisk,
  memoryStorage,
} from "../../src/storage/memory/index.ts";
import { testKey } from "../cluster.ts";

const services = () => ({
  discovery: discovery(),
  groups: groups(),
  diagnostics: diagnostics(),
  /** Lets a test add work that a closing node waits for. */
  application: {
    dependencies: [],
    create: ({ lifecycle }: ServiceContext) => ({ lifecycle, close: async () => {} }),
  },
});

type HostOptions = Pick<
  JoinOptions,
  "tuning" | "acceptChangedResults" | "participation" | "storage"
>;

/** A computer whose key and disk outlive the releases that run on it. */
export class Host {
  /** Decides the result of each call to the disk. */
  onCall: (call: DiskCall) => DiskCallResult | Promise<DiskCallResult> = () => "done";
  readonly disk: MemoryDisk = new MemoryDisk({ onCall: (call) => this.onCall(call) });
  readonly #network: SimulatedNetwork;
  readonly #founders: number;
  readonly #secretKey: Uint8Array;
  #node: SimulatedNode<ReturnType<typeof services>> | undefined;

  constructor(network: SimulatedNetwork, founders = 1) {
    this.#network = network;
    this.#founders = founders;
    this.#secretKey = network.world.random("keys").bytes(32);
  }

  /** The node from its last start. */
  get node(): SimulatedNode<ReturnType<typeof services>> {
    if (this.#node === undefined) throw new Error("the host was never started");
    return this.#node;
  }

  /** The names of the problems that its member reports. */
  get problems(): string[] {
    const names = this.node.status.value.problems.map(({ name }) => name);
    return names.filter((name) => name.startsWith("group."));
  }

  /** Starts a release. If another one is running, it is closed first. */
  async start<Machine extends MachineDefinition>(
    machine: Machine,
    options: HostOptions = {},
  ): Promise<Group<Machine>> {
    await this.close();
    const init = { secretKey: this.#secretKey, seededWith: "all" } as const;
    this.#node = await this.#network.start(services(), init);
    return this.join(machine, options);
  }

  /** Joins the group with the running node. */
  join<Machine extends MachineDefinition>(
    machine: Machine,
    options: HostOptions = {},
  ): Promise<Group<Machine>> {
    const storage = memoryStorage({ disk: this.disk });
    const founders = this.#founders;
    return this.node.groups.join(machine, { key: testKey(), storage, founders, ...options });
  }

  async close(): Promise<void> {
    await this.#node?.close();
  }

  /** Cuts the power, so that only synced writes survive. */
  crash(): void {
    this.#network.kill(this.node);
    this.disk.crash("dropped");
    this.#node = undefined;
  }

  /** Ends the process, while the machine keeps all that it has written. */
  kill(): void {
    this.#network.kill(this.node);
    this.disk.kill();
    this.#node = undefined;
  }
}

type Three<Item> = [Item, Item, Item];

export class HostNetwork extends SimulatedNetwork {
  /** The only member of a group. */
  readonly host: Host = new Host(this);
  /** The founders of a group of three. */
  readonly hosts: Three<Host> = [new Host(this, 3), new Host(this, 3), new Host(this, 3)];

  /** Starts a release on each of the three hosts, and waits until their members have settled. */
  async startAll<Machine extends MachineDefinition>(
    releaseOf: (host: number) => Machine,
    options?: HostOptions,
  ): Promise<Three<Group<Machine>>> {
    const start = (host: 0 | 1 | 2) => this.hosts[host].start(releaseOf(host), options);
    const members = [await start(0), await start(1), await start(2)] as const;
    await this.until(() => members.every(({ status }) => status.value.settled), 60_000);
    return [...members];
  }

  /** The names of the problems of each of the three hosts. */
  get problems(): string[][] {
    return this.hosts.map(({ problems }) => problems);
  }
}

/** Runs a test with hosts in virtual time. */
export const withHosts = runnerFor(HostNetwork);

/** Reads the latest state of a machine that has the query "all". */
export async function read<Machine extends MachineDefinition & { query: { all: unknown } }>(
  member: Group<Machine>,
): Promise<QueryOutput<Machine, "all" & QueryName<Machine>>> {
  const { value } = await (member as unknown as Group).query("all", undefined, {
    consistency: "strong",
  });
  return value as QueryOutput<Machine, "all" & QueryName<Machine>>;
}
