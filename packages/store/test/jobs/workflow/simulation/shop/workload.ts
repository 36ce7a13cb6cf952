import { isMosaikError } from "@mosaik/primitives";
import {
  type Dice,
  isCalm,
  type Machine,
  type Period,
  type Process,
  type Program,
  type Simulation,
  type Workload,
  type WorkloadRun,
} from "@mosaik/simulator";
import type { JobWorker } from "../../../../../src/jobs/index.ts";
import { affects, insist } from "../../../simulation/expectations.ts";
import { Books } from "./books.ts";
import { checkOrder } from "./model.ts";
import { busyMs, drawOrder, type Order, type Plan, planOf, type Release } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { definitionsOf, docks, Fulfilment, type Host, Limiter, numberOf, stepsOf } from "./shop.ts";
import { idOf, Website } from "./website.ts";

/** How long the orders may take after the last fault and the last deploy, in milliseconds. */
const endingMsMax = 300_000;
/** In a calm cluster, a worker closes within this time, because it only finishes its running steps. In milliseconds. */
const closeMsMax = 3_000;

/**
 * Runs a shop while releases are deployed and rolled back. Without any command from an operator, every order must end
 * shipped or refunded.
 */
export const shop: Workload<Plan> = {
  name: "shop",
  plan: planOf,
  conditions: ({ dataNodes, faults }) => ({
    dataNodes,
    faults,
    faultEveryMs: 2_000,
    stormMs: busyMs,
  }),
  // These take recorded steps back.
  excludedFaults: ["restore", "recover"],
  plantedBugs,
  create: (sim, plan, dice) => new Story(sim, plan, dice),
};

const { Orders } = definitionsOf("new");

type SimulatedHost = Host & { readonly process: Process };

class Story implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #dice: Dice;
  readonly #books = new Map<Order, Books>();
  /** The machine that takes the orders and sends the signals. */
  readonly #website: Machine;
  /** The machines of the workers, each with the release that its next process will run. */
  readonly #installed = new Map<Machine, Release>();
  readonly #hosts: SimulatedHost[] = [];
  /** The faults that have reached the shop. */
  readonly #faults: Period[] = [];
  /** When the customer of each order has arrived. */
  readonly #arrivals = new Map<Order, number>();
  #isOver = false;

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    this.#website = sim.addMachine({ name: "shop website", isSpared: true });
    for (let slot = 0; slot < plan.workers; slot++) {
      const program = (process: Process) => this.#work(process);
      this.#installed.set(sim.addMachine({ name: `shop worker ${slot}`, program }), "old");
    }
    sim.onFault((fault) => {
      if (!this.#isOver && affects(fault, [...this.#installed.keys()])) this.#faults.push(fault);
    });
  }

  async start(): Promise<void> {
    await this.#sim.untilSettled();
    await Promise.all([this.#website, ...this.#installed.keys()].map((machine) => machine.start()));
  }

  async act(): Promise<void> {
    const website = this.#openWebsite();
    const buy = (order: Order): Promise<void> => {
      const books = new Books();
      this.#books.set(order, books);
      this.#arrivals.set(order, this.#sim.now);
      return website.buy(order, books);
    };
    await Promise.all([...this.#plan.orders.map(buy), this.#deploy()]);
    if (this.#faults.length === 0) return;
    await this.#sim.untilCalm();
    await buy(drawOrder(this.#dice, this.#books.size));
  }

  async settle(): Promise<void> {
    const sim = this.#sim;
    const orders = await this.#node.open(Orders);
    const website = this.#openWebsite();
    for (const endMs = sim.now + endingMsMax; sim.now < endMs; await sim.sleep(500)) {
      const { completed, failed, cancelled } = await insist(sim, () => orders.counts());
      if (completed + failed + cancelled === this.#books.size) break;
    }
    await this.#checkLeaks();
    for (const [order, books] of this.#books) {
      books.end = await website.readEnd(order);
      const { job, timeline = [] } = books.end ?? {};
      sim.count(job?.state === "completed" ? "shippedOrders" : "refusedOrders");
      sim.count("refunds", books.count("refund"));
      sim.count("unreceivedSignals", timeline.filter(({ state }) => state === "unreceived").length);
    }
    this.#isOver = true;
  }

  *check(): Generator<string> {
    if (!this.#isOver) return;
    for (const [order, books] of this.#books) {
      const wasCalm = isCalm(this.#faults, this.#arrivals.get(order) ?? 0, this.#sim.now);
      for (const problem of checkOrder(order, books, this.#plan, wasCalm))
        yield `${idOf(order)} ${problem}`;
    }
  }

  get #node() {
    return this.#website.runningProcess.node;
  }

  #openWebsite(): Website {
    return new Website(this.#sim, this.#node, this.#dice, this.#plan);
  }

  /** Rolls each release out to one worker after the other, so that releases run side by side. */
  async #deploy(): Promise<void> {
    const { deploys, reusesName } = this.#plan;
    const machines = [...this.#installed.keys()].slice(0, reusesName ? -1 : undefined);
    const pauseMsMax = Math.round((2 * busyMs) / (deploys.length * machines.length));
    for (const release of deploys) {
      for (const machine of machines) {
        await this.#sim.sleep(this.#dice.between(0, pauseMsMax));
        this.#installed.set(machine, release);
        // A machine that is down gets the release when it starts.
        await machine.restart("close", this.#dice.between(0, 300));
      }
    }
  }

  #work(process: Process): Program {
    const sim = this.#sim;
    const plan = this.#plan;
    const { machine, node, dice } = process;
    const release = this.#installed.get(machine) ?? "old";
    const trace = (line: string): void => sim.trace(`${machine.name} ${line}`);
    const host: SimulatedHost = {
      plan,
      process,
      release,
      limiter: new Limiter(),
      lockWaits: 0,
      trace,
    };
    this.#hosts.push(host);
    trace(`runs the ${release} release`);
    const orders = definitionsOf(release, plan.flaw).Orders.createHandle(node.data.client);
    const worker = orders.work(
      (value, run) => {
        const [order, books] = [...this.#books][numberOf(value)] ?? [];
        if (order === undefined || books === undefined) throw new Error(`${run.id} is not planned`);
        return new Fulfilment(host, order, books, run).handle();
      },
      { concurrency: dice.between(1, 4), leaseMs: 2_000, steps: stepsOf(release) },
    );
    void this.#watchDeclines(host, worker);
    return { close: () => this.#close(host, worker) };
  }

  /** The new release can run every order, so an order that it declines may wait for ever. */
  async #watchDeclines({ release, trace }: Host, worker: JobWorker): Promise<void> {
    for await (const event of worker.events()) {
      if (event.kind !== "declined") continue;
      trace(`declines ${event.id}: ${event.reason.message}`);
      this.#sim.count("declines");
      if (release === "new" && !this.#plan.reusesName)
        this.#sim.violation(`the new release has declined ${event.id}: ${event.reason.message}`);
    }
  }

  /** A closing worker waits only for the steps that are running, and for the locks that its handlers have asked for. */
  async #close(host: SimulatedHost, worker: JobWorker): Promise<void> {
    const sim = this.#sim;
    let isClosed = false;
    const closing = worker.close().then(() => {
      isClosed = true;
    });
    for (
      let sinceMs = sim.now;
      !isClosed && host.process.isAlive && !this.#isOver;
      await sim.sleep(20)
    ) {
      if (host.lockWaits > 0 || !isCalm(this.#faults, sim.now, sim.now)) sinceMs = sim.now;
      if (sim.now - sinceMs > closeMsMax)
        return sim.violation(`${host.process.machine.name} does not hand its jobs over`);
    }
    await closing;
  }

  /** Now that the orders have ended, no handler may hold a permit or a lock, although the workers still run. */
  async #checkLeaks(): Promise<void> {
    const sim = this.#sim;
    const holders = () =>
      this.#hosts.filter(({ process, limiter }) => process.isAlive && limiter.calls > 0);
    await sim.until(() => holders().length === 0, 10_000);
    for (const { process } of holders())
      sim.violation(`${process.machine.name} has leaked a permit`);
    for (const dock of docks) {
      try {
        await (await insist(sim, () => this.#node.lock(dock))).release();
      } catch (error) {
        if (!isMosaikError(error, "TIMEOUT")) throw error;
        sim.violation(`the lock "${dock}" has leaked`);
      }
    }
  }
}
