import { groups, type LogStorage } from "@mosaik/groups";
import { MemoryDisk, memoryStorage } from "@mosaik/groups/memory";
import type { Clock, Logger, Random } from "@mosaik/primitives";
import { type PollerHost, pollerHostKey, sleep } from "@mosaik/primitives/internal";
import { keyspaceClient } from "@mosaik/store";
import { adaptedViews, wiredDataNode } from "@mosaik/store/internal";
import { diagnostics, type ServiceFactories } from "@mosaik/transport";
import type { MemoryNetwork } from "@mosaik/transport/memory";
import type { Node } from "../node.ts";
import { commitTurns } from "./config.ts";
import type { Driver, Life } from "./driver.ts";
import { Extensions } from "./extensions.ts";
import { Handles } from "./handles.ts";
import { NodeProcess } from "./node-process.ts";
import type { ClusterSettings, OwnNodeOptions } from "./options.ts";
import { simulatedGate } from "./rules.ts";
import type { StateChecks } from "./state-checks.ts";
import type { TestNode } from "./test-node.ts";
import { checkDuration, type TestTime, testTime } from "./test-time.ts";
import type { ViewChecks } from "./view-checks.ts";

/** What the machines of a cluster share. */
export interface Surroundings {
  readonly driver: Driver;
  readonly network: MemoryNetwork;
  readonly settings: ClusterSettings;
  readonly log: Logger;
  readonly stateChecks: StateChecks;
  readonly viewChecks: ViewChecks;
  /** Fails the test in a way that the application cannot catch. */
  readonly fail: (error: Error) => void;
  /** The spaces other than the default that data nodes were given. While there is none, the default space stands in for all. */
  readonly namedSpaces: Set<string>;
}

/** Options of a {@link Machine}. */
export interface MachineInit {
  /** Its number in the cluster, from 1. The data nodes that the cluster begins with come first. */
  readonly number: number;
  readonly name: string;
  readonly hasDisk: boolean;
  /** As in `createNode`. A machine that was added later is a data node only if it has this option. */
  readonly space?: string | readonly string[] | undefined;
  readonly listen?: readonly [] | undefined;
  readonly skewMs?: number;
  readonly options: OwnNodeOptions;
  readonly setup?: ((node: TestNode) => unknown) | undefined;
}

/** One run of the node of a machine. */
interface NodeRun {
  readonly process: NodeProcess;
  readonly handles: Handles;
}

/** The services that only keep the network together, and never learn of skipped time. */
const networkServices: readonly string[] = ["discovery", "groups", "diagnostics"];
const leaseServices: readonly string[] = ["dataNode", "schedule", ...Object.keys(keyspaceClient())];

/** The key that the programs of a simulated machine share. It protects nothing. */
const localKey = "c3f1a86d04be957213d8e0ab6f49c572";

/** A simulated machine. Its identity, address and disk outlive the runs of its node. */
export class Machine {
  readonly init: MachineInit;
  readonly #surroundings: Surroundings;
  readonly #random: Random;
  readonly #secretKey: Uint8Array;
  readonly #disk: MemoryDisk;
  /** The spaces whose stand-in the earlier runs of its node have used. What they wrote is still in the default space. */
  readonly #earlierStandIns = new Set<string>();
  #run: NodeRun | undefined;
  #testNode: TestNode | undefined;

  constructor(surroundings: Surroundings, init: MachineInit) {
    this.init = init;
    this.#surroundings = surroundings;
    this.#random = surroundings.driver.timeline.world.random(`machine ${init.number}`);
    this.#secretKey = this.#random.bytes(32);
    this.#disk = new MemoryDisk({ random: this.#random });
  }

  get isDataNode(): boolean {
    return this.#isFounder || this.init.space !== undefined;
  }

  get #isFounder(): boolean {
    return this.init.number <= this.#surroundings.settings.dataNodes;
  }

  get state(): Life["state"] | "closed" {
    const { state, node } = this.#current.process;
    return state === "running" && node.closing.aborted ? "closed" : state;
  }

  /** The node itself. Awaiting its calls does not advance time. */
  get node(): Node {
    return this.#current.process.node;
  }

  /** The node as the test gets it. */
  get testNode(): TestNode {
    this.#testNode ??= this.#createTestNode();
    return this.#testNode;
  }

  /** Whether any run of its node has used the default space in place of a space. */
  hasUsedStandIn(space: string): boolean {
    return (
      this.#earlierStandIns.has(space) || this.node.data.client.spacesOnStandIn().includes(space)
    );
  }

  /** Keeps its node from using a stand-in for the named spaces, even if it is paused or cut off and so hears of them late. */
  forgoStandIns(): void {
    for (const space of this.#surroundings.namedSpaces) this.node.data.client.forgoStandIn(space);
  }

  get #current(): NodeRun {
    if (this.#run === undefined) throw new Error(`${this.init.name} has not started`);
    return this.#run;
  }

  async start(): Promise<void> {
    const { driver, network, settings, log } = this.#surroundings;
    const { number, name, options, listen, skewMs } = this.init;
    const clock = driver.timeline.machineClock(skewMs);
    const dataNodes = Array.from({ length: settings.dataNodes }, (_, index) => index + 1);
    let process: NodeProcess | undefined;
    const life: Life = {
      name,
      get state() {
        return process?.state ?? "running";
      },
    };
    const extensions = new Extensions(driver, life);
    process = await NodeProcess.start({
      name,
      network,
      clock,
      log: log.child(name),
      options: {
        ...options,
        network: "test",
        seeds: dataNodes.filter((other) => other !== number).map((other) => `/memory/${other}`),
        secretKey: this.#secretKey,
        transport: network.transport({ address: `/memory/${number}`, listen }),
        tuning: { system: { clock, random: this.#random } },
        ...(this.isDataNode && { data: "memory", quotaBytes: settings.quotaBytes }),
      },
      adapt: (services) => this.#simulated(services, clock, extensions),
      gateWiring: simulatedGate(driver, life, clock),
    });
    for (const space of this.#run?.process.node.data.client.spacesOnStandIn() ?? [])
      this.#earlierStandIns.add(space);
    this.#run = {
      process,
      handles: new Handles(driver, process, extensions, this.#surroundings.fail),
    };
    this.forgoStandIns();
  }

  /** Runs the application's `setup`. */
  async setUp(): Promise<void> {
    const { setup } = this.init;
    if (setup === undefined) return;
    const run = { what: "setup()", life: this.#current.process, callback: setup, lasts: false };
    await this.#surroundings.driver.run(run, () => setup(this.testNode));
  }

  crash(): void {
    this.#current.process.crash();
    this.#disk.kill();
  }

  pause(): void {
    this.#current.process.pause();
  }

  resume(): void {
    this.#current.process.resume();
  }

  /** Gives the services the simulated disk, and each the clock that suits it. */
  #simulated(standard: ServiceFactories, machine: Clock, extensions: Extensions): ServiceFactories {
    const { driver, settings, stateChecks, viewChecks, namedSpaces } = this.#surroundings;
    const { space, hasDisk, options } = this.init;
    const founders = settings.dataNodes === 1 ? "this-node" : settings.dataNodes;
    const services: ServiceFactories = {
      ...standard,
      // The real key of this machine is in a file, and virtual time would run on while that is read.
      diagnostics: diagnostics({ localKey: async () => localKey }),
      views: adaptedViews((definition) => viewChecks.adapt(definition)),
      groups: groups({
        onLeadFailure: () => driver.disturbed(),
        adaptMachine: (definition) => {
          if (!definition.isBuiltIn) driver.groupJoined();
          return extensions.machine(stateChecks.adapt(definition));
        },
        ...((hasDisk || this.isDataNode) && {
          storage: withDelay(memoryStorage(hasDisk ? { disk: this.#disk } : {}), machine),
        }),
      }),
      ...(this.isDataNode && {
        dataNode: wiredDataNode({
          space,
          servesEverySpace: namedSpaces.size === 0 && space === undefined,
          founders: this.#isFounder ? founders : 1,
          quotaBytes: settings.quotaBytes,
          timings: { bootstrapDelayMs: 500 },
        }),
      }),
    };
    const entries = Object.entries(services).map(([name, factory]) => {
      if (networkServices.includes(name)) return [name, factory];
      const clock = leaseServices.includes(name)
        ? driver.timeline.leaseClock(machine)
        : driver.timeline.serviceClock(machine);
      clock.waitForThread = (work) => extensions.thread(work);
      const watched = options.services?.[name] ? extensions.service(name, factory) : factory;
      const create: typeof factory.create = (context, dependencies) =>
        watched.create({ ...context, clock }, dependencies);
      return [name, { ...factory, create }];
    });
    return Object.fromEntries(entries);
  }

  #createTestNode(): TestNode {
    const { driver } = this.#surroundings;
    const own: TestTime & Pick<TestNode, "sleep"> = {
      ...testTime(driver),
      sleep: (ms, signal) => {
        if (ms !== Number.POSITIVE_INFINITY) checkDuration("ms", ms);
        const { process, handles } = this.#current;
        const after: Clock["after"] = (afterMs, run) =>
          driver.timeline.alarm(process.clock, afterMs, run);
        const kind = ms === Number.POSITIVE_INFINITY ? "endless" : "sleep";
        return handles.awaitable("node.sleep()", kind, sleep({ after }, ms, signal));
      },
    };
    for (const key of Reflect.ownKeys(this.node)) {
      Object.defineProperty(own, key, {
        enumerable: true,
        configurable: true,
        get: () => this.#current.handles.member(this.node, key, "node"),
      });
    }
    Object.defineProperty(own, pollerHostKey, { get: () => this.#pollerHost() });
    return own as TestNode; // it has every member of the node now
  }

  #pollerHost(): PollerHost<Node> {
    const { driver } = this.#surroundings;
    const { process: life } = this.#current;
    return {
      node: life.node,
      pauseClock: life.clock,
      request: (what, start) =>
        driver.run({ what, life, callback: life, lasts: false, isPoll: true }, start),
      acted: () => driver.acted(),
      beforeSkip: (poll) => driver.beforeSkip(life, poll),
    };
  }
}

/** Lets each append to a log take {@link commitTurns}. */
function withDelay(storage: LogStorage, clock: Clock): LogStorage {
  return {
    ...storage,
    open: async (opening) => {
      const log = await storage.open(opening);
      const append = log.append.bind(log);
      log.append = async (batch) => {
        await append(batch);
        for (let turn = 0; turn < commitTurns; turn++)
          await new Promise<void>((resolve) => clock.soon(resolve));
      };
      return log;
    },
  };
}
