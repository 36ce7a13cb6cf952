import { rawCodec } from "@mosaik/primitives";
import type { Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { z } from "zod";
import { defineFunction, defineStream, type Node } from "../../../src/index.ts";
import { type Flow, type Plan, planOf } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";

/** 1 Mbit/s. */
const bytesPerSecond = 125_000;
const callMsMax = 3_000;
/** As on an idle link: 1.1 ping intervals of 1.5 seconds, and five seconds of silence. */
const noticeMsMax = 6_650;
const stateItems = 2;

const Echo = defineFunction("echo", { input: z.number(), output: z.number() });

/**
 * Two nodes fill a link of 1 Mbit/s with streams, and close each producer right after its last `send()`. Nothing may be
 * lost, and neither node may see anything wrong with the other, until the link is cut.
 */
export const slowLinks: Workload<Plan> = {
  name: "slow-links",
  plan: planOf,
  conditions: ({ slowAfterMs, latencyMsMax }) => ({
    dataNodes: 0,
    latencyMsMax,
    bytesPerSecond: slowAfterMs === undefined ? bytesPerSecond : undefined,
  }),
  plantedBugs,
  create: (sim, plan) => new SlowLinksRun(sim, plan),
};

class SlowLinksRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #firstItem = Promise.withResolvers<void>();
  #server!: Node;
  #client!: Node;
  #isFlowing = false;

  constructor(sim: Simulation, plan: Plan) {
    this.#sim = sim;
    this.#plan = plan;
  }

  async start(): Promise<void> {
    this.#server = await this.#startNode("the server");
    this.#client = await this.#startNode("the client");
    this.#server.functions.serve(Echo, (number) => number);
    await this.#client.functions.call(Echo, 0);
    // The flows begin at any time between two pings.
    await this.#sim.sleep(this.#sim.dice("beginning").between(2_000, 3_000));
  }

  async act(): Promise<void> {
    const { flows, slowAfterMs } = this.#plan;
    this.#isFlowing = true;
    this.#watch(this.#server, this.#client);
    this.#watch(this.#client, this.#server);
    // A call cannot overtake what was in flight when the link turned slow, so only a steady link has a time limit.
    const beside = slowAfterMs === undefined ? this.#keepCalling() : this.#slowDown(slowAfterMs);
    await Promise.all(flows.map((flow, at) => this.#transfer(flow, `flow-${at}`)));
    this.#isFlowing = false;
    await beside;
  }

  /** Fills the link once more, and cuts it. */
  async settle(): Promise<void> {
    const [sim, server, client, { cut }] = [this.#sim, this.#server, this.#client, this.#plan];
    const Filler = defineStream<Uint8Array>("filler", { codec: rawCodec });
    client.streams.consume(Filler);
    await server.streams.produce(Filler).send(new Uint8Array(3_000_000));
    await sim.sleep(2_000);
    const deaf = { both: [server, client], down: [client], up: [server] }[cut];
    for (const node of deaf)
      sim.network.partitionOneWay([(node === server ? client : server).peer], [node.peer]);
    const hasNoticed = (node: Node): boolean => node.connections.value.size === 0;
    await sim.expect("the cut is noticed", () => deaf.every(hasNoticed), noticeMsMax);
  }

  check(): string[] {
    return [];
  }

  async #startNode(name: string): Promise<Node> {
    const logged = (message: string): void => this.#falseAlarm(`${name} warns: ${message}`);
    const machine = this.#sim.addMachine({ name, program: () => ({ logged }) });
    await machine.start();
    if (machine.process === undefined) throw new Error(`${name} has not started`);
    return machine.process.node;
  }

  #falseAlarm(text: string): void {
    if (this.#isFlowing) this.#sim.violation(text);
  }

  #watch(node: Node, { peer }: Node): void {
    const since = node.connections.value.get(peer)?.since.getTime();
    node.connections.subscribe((connections) => {
      if (connections.get(peer)?.since.getTime() !== since)
        this.#falseAlarm("the connection has ended");
    });
    node.discovery.catalog.subscribe(({ peers }) => {
      if (!peers.has(peer)) this.#falseAlarm("a node has left the catalog");
    });
    node.status.subscribe(({ problems }) => {
      for (const { name } of problems) this.#falseAlarm(`a node reports the problem ${name}`);
    });
  }

  async #slowDown(afterMs: number): Promise<void> {
    await this.#firstItem.promise;
    await this.#sim.sleep(afterMs);
    this.#sim.trace("the link turns slow");
    this.#sim.degradeNetwork({ bytesPerSecond });
  }

  async #keepCalling(): Promise<void> {
    while (this.#isFlowing) {
      await this.#client.functions.call(Echo, 1, { timeoutMs: callMsMax }).then(
        () => this.#sim.count("calls"),
        (error: unknown) => this.#sim.violation(`a small call has failed: ${error}`),
      );
      await this.#sim.sleep(2_000);
    }
  }

  async #transfer(flow: Flow, name: string): Promise<void> {
    const { isUpload, reader, items, itemBytes, queueBytes } = flow;
    const [from, to] = isUpload ? [this.#client, this.#server] : [this.#server, this.#client];
    const Stream = defineStream<Uint8Array>(name, { codec: rawCodec });
    let received = 0;
    const receive = ([number]: Uint8Array): void => {
      if (number !== received++ % 256) this.#sim.violation(`${name} has skipped an item`);
      this.#sim.count("items");
      this.#firstItem.resolve();
    };
    const isLate = reader === "late";
    const initialState = () => Array.from({ length: stateItems }, (_, at) => itemOf(at, 500_000));
    const producer = from.streams.produce(Stream, {
      lag: { maxBytes: queueBytes },
      ...(isLate && { initialState }),
    });
    const consume = async (): Promise<void> => {
      const consumer = to.streams.consume(
        Stream,
        isLate ? { start: "initial-state", merge: true } : {},
      );
      for await (const item of consumer) receive(item);
    };
    if (reader === "member") to.streams.work(Stream, "readers", receive);
    else void consume();

    await producer.when.subscribed();
    for (let at = isLate ? stateItems : 0; at < items; at++)
      await producer.send(itemOf(at, itemBytes));
    await producer.close();
    this.#sim.trace(`${name} has closed`);
    await this.#sim.expect(`all items of ${name} have arrived`, () => received === items, 100);
  }
}

function itemOf(number: number, bytes: number): Uint8Array {
  return new Uint8Array(bytes).fill(number, 0, 1);
}
