import type { PeerId } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Machine, Process, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import type { Consumer, Producer, StreamStart } from "@mosaik/streams";
import { type Excuses, SelectionModel } from "./model.ts";
import {
  type Choice,
  type Plan,
  planOf,
  type Release,
  type Round,
  shortOutageMsMax,
  shortQueueItems,
} from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { defineQuotes, filters, type Quote, quoteOf } from "./releases.ts";

const burstsPerRound = 12;

/** The time in which the consumers must have subscribed again after an outage. */
const recoveryMsMax = 90_000;

/** After this time without items, each end has noticed a lost connection, and positions are up to date. */
const restMs = 20_000;

/**
 * Consumers with a `filter` or a conflating `lag`, whose producers have older and newer schemas, through outages. Each
 * producer sends its items on a second stream too, which plain consumers of each release read on its own node. On the
 * same stream, those would set the producer's pace, and hide that another consumer holds it up.
 */
export const schemas: Workload<Plan> = {
  name: "schemas",
  plan: planOf,
  conditions: () => ({ dataNodes: 0, latencyMsMax: 30 }),
  plantedBugs,
  create: (sim, plan) => new SchemasRun(sim, plan),
};

interface Feed {
  readonly process: Process;
  readonly release: Release;
  readonly quotes: Producer<Quote>;
  readonly copies: Producer<Quote>;
  /** Its items, as the plain consumer of each release has read them. */
  readonly read: ReadonlyMap<Release, Quote[]>;
  sent: number;
}

interface Reader {
  readonly process: Process;
  readonly choice: Choice;
  readonly models: ReadonlyMap<PeerId, SelectionModel>;
  consumer?: Consumer<Quote>;
}

class SchemasRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #machines: Machine[] = [];
  readonly #feeds = new Map<PeerId, Feed>();
  readonly #readers: Reader[] = [];

  constructor(sim: Simulation, plan: Plan) {
    this.#sim = sim;
    this.#plan = plan;
  }

  async start(): Promise<void> {
    for (const release of this.#plan.producers) this.#addFeed(await this.#addMachine(), release);
    for (const choices of this.#plan.consumers) {
      const process = await this.#addMachine();
      for (const choice of choices) this.#addReader(process, choice);
    }
  }

  async settle(): Promise<void> {
    for (const round of this.#plan.rounds) {
      await this.#untilSubscribed();
      if (this.#sim.violations.length > 0) return;
      await this.#play(round);
      // The end of a calm round has no gap, so a consumer that resumes there has missed nothing.
      if (round.outage === undefined) await this.#restartFilters();
    }
  }

  check(): string[] {
    return []; // each round is judged at once
  }

  async #addMachine(): Promise<Process> {
    const name = `schemas client ${this.#machines.length}`;
    const machine = this.#sim.addMachine({ name, program: () => undefined });
    this.#machines.push(machine);
    await machine.start();
    return machine.runningProcess;
  }

  #addFeed(process: Process, release: Release): void {
    const { streams } = process.node;
    const name = `copies of ${process.machine.name}`;
    const copies = streams.produce(defineQuotes(name, release));
    const quotes = streams.produce(defineQuotes("quotes", release), {
      onlineWhen: { atLeast: 0 },
      ...(this.#plan.hasShortQueues && { lag: { maxItems: shortQueueItems } }),
    });
    const read = new Map<Release, Quote[]>(
      this.#plan.consumers.flat().map(({ release }) => [release, []]),
    );
    for (const [release, items] of read) {
      void (async () => {
        for await (const item of streams.consume(defineQuotes(name, release))) items.push(item);
      })();
    }
    this.#feeds.set(process.machine.peer, { process, release, quotes, copies, read, sent: 0 });
  }

  #addReader(process: Process, choice: Choice): void {
    const models = new Map<PeerId, SelectionModel>();
    for (const [peer, { read }] of this.#feeds)
      models.set(peer, new SelectionModel(choice, read.get(choice.release) ?? []));
    const reader = { process, choice, models };
    this.#readers.push(reader);
    void this.#read(reader, "latest");
  }

  async #read(reader: Reader, start: Exclude<StreamStart, "initial-state">): Promise<void> {
    const { process, choice, models } = reader;
    const { release, filter, lag, readMs, windowBytes } = choice;
    reader.consumer = process.node.streams.consume(defineQuotes("quotes", release), {
      start,
      tuning: { windowBytes },
      ...(filter && { filter: filters[filter].query }),
      ...(lag && { lag }),
    });
    for await (const delivery of reader.consumer.deliveries()) {
      const { producer, kind } = delivery;
      const model = models.get(producer) as SelectionModel; // all producers are feeds
      this.#report(reader, producer, model.take(delivery));
      this.#sim.count(`${kind}s`);
      if (kind === "item" && readMs > 0) await sleep(process.clock, readMs);
    }
  }

  async #restartFilters(): Promise<void> {
    for (const reader of this.#readers) {
      if (reader.choice.lag !== undefined || reader.consumer === undefined) continue;
      const { position } = reader.consumer;
      await reader.consumer.close();
      void this.#read(reader, { position });
      this.#sim.count("restarts");
    }
  }

  async #untilSubscribed(): Promise<void> {
    const isSubscribed = ({ consumer }: Reader) => consumer?.producers.length === this.#feeds.size;
    const areAll = () => this.#readers.every(isSubscribed);
    await this.#sim.expect("all consumers are subscribed", areAll, recoveryMsMax);
  }

  async #play({ sendMs, outage }: Round): Promise<void> {
    const sim = this.#sim;
    const beganAt = sim.now;
    const sending = [...this.#feeds.values()].map((feed) => this.#send(feed, sendMs));
    const victim = outage && this.#machines[outage.victim];
    await sim.sleep(200);
    if (outage && victim) await sim.inflict(outage.fault, { victim, ms: outage.ms });
    await Promise.all(sending);
    if (outage === undefined) await this.#expectPace(beganAt);
    await sim.sleep(restMs);
    await this.#untilSubscribed();
    await sim.sleep(Math.max(...this.#readers.map(({ choice }) => this.#catchUpMs(choice))));
    for (const reader of this.#readers) {
      for (const [peer, { process, release }] of this.#feeds) {
        const isCut =
          outage && [process.machine, reader.process.machine].includes(victim as Machine);
        const excuses: Excuses = {
          outage: !isCut ? "none" : outage.ms <= shortOutageMsMax ? "short" : "long",
          mayOverflow: this.#mayOverflow(reader.choice, release),
        };
        const model = reader.models.get(peer) as SelectionModel; // it has one for each feed
        if (model.hasReportedLoss) sim.count("reported losses");
        this.#report(reader, peer, model.endRound(excuses));
      }
    }
  }

  async #send(feed: Feed, sendMs: number): Promise<void> {
    const { process, release, quotes, copies } = feed;
    const { dice, clock, machine } = process;
    for (let burst = 0; burst < burstsPerRound; burst++) {
      await sleep(clock, dice.between(0, Math.ceil((2 * sendMs) / burstsPerRound)));
      const items = Array.from({ length: dice.pick([1, 10, 30, 90]) }, () =>
        quoteOf(release, feed.sent++, this.#plan.symbols, dice),
      );
      await copies.sendMany(items);
      await copies.flush();
      const beganAt = this.#sim.now;
      await quotes.sendMany(items);
      const waitedMs = this.#sim.now - beganAt;
      if (waitedMs > 0) this.#sim.violation(`${machine.name} was held up for ${waitedMs} ms`);
    }
  }

  /** When a calm round's last item has been sent, each consumer must get to the newest items without reading a backlog. */
  async #expectPace(beganAt: number): Promise<void> {
    const sim = this.#sim;
    const judge = async (reader: Reader, peer: PeerId, model: SelectionModel) => {
      const { choice } = reader;
      const withinMs = this.#catchUpMs(choice);
      const isDone = () => model.hasReportedLoss || model.lacking().length === 0;
      if (!(await sim.until(isDone, withinMs)))
        this.#report(reader, peer, [
          `is behind: it lacks #${model.lacking()[0]?.n} after ${withinMs} ms`,
        ]);
      const everyMs = intervalOf(choice);
      if (model.items > 1 + (sim.now - beganAt) / everyMs)
        this.#report(reader, peer, [`got ${model.items} samples in ${sim.now - beganAt} ms`]);
    };
    await Promise.all(
      this.#readers.flatMap((reader) => [...reader.models].map((each) => judge(reader, ...each))),
    );
  }

  /** The time to read each key of each producer twice, and to fetch a round's items through the smallest window. */
  #catchUpMs(choice: Choice): number {
    const itemsMax = this.#keysOf(choice) * this.#feeds.size;
    const fetchMs = choice.windowBytes === 1_024 ? 10_000 : 2_000;
    return fetchMs + 2 * (itemsMax * choice.readMs + intervalOf(choice));
  }

  #keysOf({ lag }: Choice): number {
    if (typeof lag !== "object" || "sample" in lag) return 1;
    return lag.latestBy === "venue" ? 3 : this.#plan.symbols;
  }

  /** True if a queue can be too short for the keys, or for the items whose fate the producer cannot know. */
  #mayOverflow(choice: Choice, producer: Release): boolean {
    if (!this.#plan.hasShortQueues) return false;
    if (this.#keysOf(choice) > shortQueueItems) return true;
    const { release, filter, lag } = choice;
    const key = typeof lag === "object" && "latestBy" in lag ? lag.latestBy : undefined;
    if (release === producer || (filter ?? key) === undefined) return false;
    if (release === "renamed" || producer === "renamed") return true;
    return producer !== "defaulted" && (key === "venue" || filter === "main" || filter === "other");
  }

  #report(reader: Reader, producer: PeerId, violations: Iterable<string>): void {
    for (const violation of violations) {
      const name = `consumer ${this.#readers.indexOf(reader)} ${JSON.stringify(reader.choice)}`;
      this.#sim.violation(
        `${name} of the release "${this.#feeds.get(producer)?.release}" ${violation}`,
      );
    }
  }
}

/** The shortest time between two items of one producer. */
function intervalOf({ lag }: Choice): number {
  return typeof lag === "object" && "sample" in lag ? lag.sample.everyMs : 0;
}
