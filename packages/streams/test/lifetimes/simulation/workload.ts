import type {
  Dice,
  FaultName,
  Machine,
  Process,
  Simulation,
  Workload,
  WorkloadRun,
} from "@mosaik/simulator";
import { defineStream } from "@mosaik/streams";
import { channelsMax } from "../../../../transport/src/memory/links.ts";
import { type Plan, planOf, type Round } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";

/** The time in which a problem must appear or go. A refused consumer may first wait for its next attempt. */
const noticeMsMax = 45_000;
/** For this long, the report must then stay as it is. */
const steadyMs = 15_000;

/** A hub produces streams for two clients. Each round begins in a calm cluster, and meets at most one fault. */
export const lifetimes: Workload<Plan> = {
  name: "lifetimes",
  plan: planOf,
  conditions: () => ({ dataNodes: 0, latencyMsMax: 30 }),
  plantedBugs,
  create: (sim, plan, dice) => new LifetimesRun(sim, plan, dice),
};

class LifetimesRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #dice: Dice;
  readonly #hub: Machine;
  readonly #clients: readonly Machine[];

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    const program = ({ node, machine }: Process): undefined => {
      node.status.subscribe(({ problems }) => {
        if (problems.some(({ name }) => name === "stream.incompatible"))
          sim.violation(`${machine.name} takes a producer for incompatible`);
      });
    };
    this.#hub = sim.addMachine({ name: "the hub" });
    this.#clients = ["client 1", "client 2"].map((name) => sim.addMachine({ name, program }));
  }

  async start(): Promise<void> {
    for (const machine of [this.#hub, ...this.#clients]) await machine.start();
  }

  async settle(): Promise<void> {
    for (const [index, round] of this.#plan.rounds.entries()) {
      await this.#sim.untilCalm();
      const name = `${round.kind}-${index}`;
      this.#sim.trace(`${name} begins`);
      await this.#play(name, round);
      this.#sim.count(round.kind);
    }
  }

  check(): string[] {
    return []; // each round is judged at once
  }

  #play(name: string, { kind, fault }: Round): Promise<void> {
    switch (kind) {
      case "answer":
        return this.#answer(name, fault);
      case "closing":
        return this.#closeHub(name, fault);
      case "peer-limit":
        return this.#exceed(name, fault, "stream.too-many-consumers", {
          perPeer: 2,
          fitting: 2,
          excess: this.#dice.between(1, 2),
        });
      case "channels":
        return this.#exceed(name, fault, "connection.full", {
          perPeer: 2 * channelsMax,
          fitting: channelsMax - 16,
          excess: 32,
        });
    }
  }

  /** A short answer reaches the known consumers. During a fault, its producer may warn instead. */
  async #answer(name: string, fault: FaultName | undefined): Promise<void> {
    const [sim, dice, hub] = [this.#sim, this.#dice, this.#hub.runningProcess];
    const Answer = defineStream<number>(name);
    const warnings: string[] = [];
    hub.run(() => ({
      logged: (message, facts) => {
        if (message.includes("the producer closed before")) warnings.push(JSON.stringify(facts));
      },
    }));
    const readers = dice
      .some(this.#clients, 0.7)
      .map((machine) => machine.runningProcess)
      .map((process) => {
        const consumer = process.node.streams.consume(Answer, { start: "first" });
        return { process, peer: process.node.peer, consumer, items: readAll(consumer) };
      });
    const known = () => hub.node.discovery.catalog.value.offering("stream.consumer", Answer.id);
    await sim.expect("the hub knows the consumers", () => known().length === readers.length);

    // A peer may have two connections, and `node.connections` shows only one of them.
    const disconnected = new Set<unknown>();
    hub.run(() => ({
      noted: (event, facts) => {
        if (event === "connection.closed") disconnected.add(facts?.["peer"]);
      },
    }));
    const producer = hub.node.streams.produce(Answer, { recent: { items: 10 } });
    const sent = Array.from({ length: dice.between(1, 10) }, (_, at) => at);
    for (const item of sent) await producer.send(item);
    const striking = this.#strike(fault);
    const flushed = dice.chance(0.3) ? producer.flush() : Promise.resolve();
    await Promise.race([flushed.then(() => producer.close()), hub.ended]);
    await sim.sleep(100); // a reset can end a subscription shortly before it ends the connection
    // A crashed hub cannot warn, and a hub does not warn of the consumers that it has lost.
    const owed = hub.isAlive ? known().filter(({ peer }) => !disconnected.has(peer)) : [];
    if (hub.isAlive && readers.length === 0 && warnings.length === 0)
      sim.violation(`${name} has reached nobody, without a warning`);
    if (fault === undefined && readers.length > 0 && warnings.length > 0)
      sim.violation(`${name} has caused a warning in a calm cluster`);
    await striking;

    for (const { process, peer, consumer, items } of readers) {
      if (!process.isAlive) continue;
      await consumer.close();
      const missed = `${process.machine.name} has missed ${name}`;
      if (String(await items) === String(sent)) sim.count("arrived");
      else if (fault === undefined) sim.violation(`${missed} in a calm cluster`);
      else if (warnings.some((facts) => facts.includes(peer))) sim.count("warned");
      else if (owed.some((each) => each.peer === peer))
        sim.violation(`${missed} without a warning`);
      else sim.count("excused");
    }
  }

  /** Consumers ask for a stream while the hub shuts down. */
  async #closeHub(name: string, fault: FaultName | undefined): Promise<void> {
    const Stream = defineStream<number>(name);
    this.#hub.runningProcess.node.streams.produce(Stream);
    await this.#sim.sleep(2_000);
    const ended = new AbortController();
    const faults = [this.#strike(fault), this.#strike("restart-client", this.#hub)];
    // A shutdown is brief, so only a steady flow of requests meets each of its steps.
    for (let left = 50; left > 0; left--) {
      const { process } = this.#dice.pick(this.#clients);
      if (process && !process.isClosing && !process.isPaused)
        process.node.streams.consume(Stream, { signal: ended.signal });
      await this.#sim.sleep(2);
    }
    await Promise.all(faults);
    ended.abort();
  }

  /** A client has as many consumers as fit, and then too many, until some of them or their producer end. */
  async #exceed(
    name: string,
    fault: FaultName | undefined,
    problem: string,
    { perPeer, fitting, excess }: Record<"perPeer" | "fitting" | "excess", number>,
  ): Promise<void> {
    const Stream = defineStream<number>(name);
    const client = this.#dice.pick(this.#clients);
    const consume = (count: number) =>
      keepRunning(client, ({ node }, signal) => {
        for (let left = count; left > 0; left--) node.streams.consume(Stream, { signal });
      });
    const producer = keepRunning(this.#hub, ({ node }, signal) => {
      node.streams.produce(Stream, {
        maxConsumers: 2 * perPeer,
        maxConsumersPerPeer: perPeer,
        signal,
      });
    });
    const first = consume(fitting);
    await this.#expectReport(client, problem, false);

    const isFaultEarly = this.#dice.chance(0.5);
    const second = consume(excess);
    if (isFaultEarly) await this.#strike(fault);
    await this.#expectReport(client, problem, true);

    const striking = this.#strike(isFaultEarly ? undefined : fault);
    await this.#sim.sleep(this.#dice.between(0, 200));
    this.#dice.pick([producer, first, second]).abort();
    await striking;
    await this.#expectReport(client, problem, false);
    for (const each of [producer, first, second]) each.abort();
  }

  async #expectReport(client: Machine, problem: string, isDue: boolean): Promise<void> {
    const sim = this.#sim;
    await sim.untilCalm();
    const { status } = client.runningProcess.node;
    const isRight = () => status.value.problems.some(({ name }) => name === problem) === isDue;
    const claim = `${client.name} ${isDue ? "reports" : "does not report"} ${problem}`;
    await sim.expect(claim, isRight, noticeMsMax);
    if (await sim.until(() => !isRight(), steadyMs))
      sim.violation(`it is no longer true that ${claim}`);
  }

  /** Begins a fault within the next few messages, and waits for its end. */
  async #strike(fault: FaultName | undefined, victim?: Machine): Promise<void> {
    if (fault === undefined) return;
    await this.#sim.sleep(this.#dice.between(0, 100));
    await this.#sim.inflict(fault, { victim });
  }
}

/** Starts something now and after each restart of a machine, until the result is aborted. */
function keepRunning(
  machine: Machine,
  start: (process: Process, signal: AbortSignal) => void,
): AbortController {
  const controller = new AbortController();
  machine.run((process): undefined => {
    if (!controller.signal.aborted) start(process, controller.signal);
  });
  return controller;
}

async function readAll(source: AsyncIterable<number>): Promise<number[]> {
  const items: number[] = [];
  for await (const item of source) items.push(item);
  return items;
}
