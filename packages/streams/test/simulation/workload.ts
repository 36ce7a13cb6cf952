import { isDeepStrictEqual } from "node:util";
import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type {
  Dice,
  Machine,
  Process,
  Program,
  Simulation,
  Workload,
  WorkloadRun,
} from "@mosaik/simulator";
import {
  type Consumer,
  type ConsumerFrom,
  type Delivery,
  defineStream,
  type InitialState,
  type ItemRun,
  type Producer,
  type StreamDefinition,
  type StreamStart,
  type StreamWorker,
} from "@mosaik/streams";
import { z } from "zod";
import {
  abortedMsMax,
  ConsumerModel,
  GroupModel,
  type Order,
  orderOf,
  poisonOf,
  type Run,
  stateAfter,
} from "./model.ts";
import {
  type ConsumerPlan,
  type Plan,
  type ProcessPlan,
  type ProducerPlan,
  planOf,
} from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";

const partitionBy = ({ key }: Order) => key;
const schema = z.object({
  run: z.number(),
  n: z.number(),
  key: z.number(),
  isEven: z.boolean(),
  padding: z.string(),
});
const PackedOrders = defineStream<Order>("simulated orders", { schema, partitionBy });
/** Without the schema, a node has no packed form. */
const Orders = defineStream<Order>("simulated orders", { partitionBy });

/** For this long, the producers send and faults begin. */
const activeMs = 8_000;
/** The time in which the processes must find each other again, and then read everything. */
const settleMs = 60_000;
/** The time in which a producer must close, whatever its consumers do. */
const closeMs = 3_000;
/** The longest time that a handler takes unless it is aborted. It is enough to notice a lost connection. */
const slowMsMax = 10_000;
/** How long a list waits for room before its sender aborts it, and sends the rest again. */
const listPatienceMs = 300;

const passivePlan: ConsumerPlan = {
  isPassive: true,
  start: "latest",
  selects: "all",
  windowBytes: 4_096,
  pauses: true,
  afterMs: 0,
};

/** Live streams with their late consumers and a consumer group, through the public API. */
export const streams: Workload<Plan> = {
  name: "streams",
  plan: planOf,
  conditions: ({ faults }) => ({
    dataNodes: 0,
    isDurable: false,
    latencyMsMax: 30,
    faults,
    faultEveryMs: 1_200,
    stormMs: activeMs,
  }),
  plantedBugs,
  create: (sim, plan, dice) => new Story(sim, plan, dice),
};

/** A consumer of a running process. */
interface Reader {
  readonly name: string;
  readonly model: ConsumerModel;
  consumer: Consumer<Order, unknown> | undefined;
}

class Story implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #dice: Dice;
  readonly #runs: Run[] = [];
  readonly #group = new GroupModel();
  /** The machines that have a member of the group. */
  readonly #members: Machine[] = [];
  readonly #readers = new Map<Reader, Process>();
  /** The processes that are closing a producer in order to begin its next run. */
  readonly #reopening = new Set<Process>();
  /** Producers send bursts, then rest until all consumers are back, and then send their last items. */
  #phase: "active" | "resting" | "ending" = "active";
  /** The runs that have sent their last items. */
  readonly #ended = new Map<Run, { readonly process: Process; close(): Promise<void> }>();

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    sim.onFault(({ name }) => {
      if (name !== "restart-client") this.#group.isUndisturbed = false;
      if (name.includes("pause")) this.#group.wasPaused = true;
    });
  }

  async start(): Promise<void> {
    for (const [index, plan] of this.#plan.processes.entries()) {
      const name = `streams client ${index}`;
      const keepsIdentity = this.#dice.chance(0.7);
      const program = (process: Process) => this.#run(process, plan);
      const machine = this.#sim.addMachine({ name, keepsIdentity, program });
      if (plan.concurrency > 0) this.#members.push(machine);
      await machine.start();
    }
  }

  async act(): Promise<void> {
    if (this.#plan.hasFailingWorker) {
      const ms = this.#dice.between(activeMs / 2, 2 * activeMs);
      void this.#sim.inflict("throwing-handlers", { victim: this.#dice.pick(this.#members), ms });
    }
    await this.#sim.sleep(activeMs);
    this.#phase = "resting";
  }

  async settle(): Promise<void> {
    const sim = this.#sim;
    const open = () => this.#runs.filter(({ isOpen }) => isOpen);
    const readers = () =>
      [...this.#readers].flatMap(([each, { isAlive }]) => (isAlive ? each : []));
    const absent = () =>
      readers().filter(({ consumer }) => {
        const peers: string[] = consumer?.producers.map(({ peer }) => peer) ?? [];
        return !consumer?.when.caughtUp().met || open().some(({ peer }) => !peers.includes(peer));
      });
    // A run that began after the wait for its consumers would send its last items to nobody.
    const reopening = () => [...this.#reopening].filter(({ isAlive }) => isAlive);
    await sim.until(() => reopening().length === 0, settleMs);
    for (const { machine } of reopening())
      sim.violation(`${machine.name} cannot close its producer`);
    // A process whose pause has just ended still counts the subscriptions that its producers have given up.
    await sim.sleep(1_000);
    await sim.until(() => absent().length === 0, settleMs);
    for (const { name } of absent()) sim.violation(`${name} has not caught up`);

    this.#phase = "ending";
    const hasGroup = this.#plan.processes.some(({ concurrency }) => concurrency > 0);
    const unfinished = () =>
      open().flatMap((run) => {
        const process = this.#ended.get(run)?.process;
        if (process === undefined) return `run ${run.id} cannot send its last items`;
        const blockedAt = this.#group.blockedAt(run);
        if (blockedAt !== undefined && !reportsFailing(process, blockedAt)) {
          return `run ${run.id} does not report that #${blockedAt} always fails`;
        }
        const names = readers().flatMap(({ name, model }) => (model.hasFinished(run) ? [] : name));
        if (hasGroup && !this.#group.hasFinished(run)) names.push("the group");
        return names.map((name) => `${name} lacks items of run ${run.id}`);
      });
    await sim.until(() => unfinished().length === 0, settleMs);
    for (const problem of unfinished()) sim.violation(problem);

    const blocked = new Set(open().filter((run) => this.#group.blockedAt(run) !== undefined));
    sim.count("blockedRuns", blocked.size);
    for (const [run, { close }] of this.#ended) {
      if (blocked.has(run)) void close().then(() => blocked.delete(run));
    }
    await sim.until(() => blocked.size === 0, closeMs);
    for (const { id } of blocked) sim.violation(`a failing item keeps run ${id} from closing`);
  }

  check(): string[] {
    return []; // the models judge each delivery at once
  }

  /** Draws the definition of a new consumer or worker, so that one of either form may take the place of another. */
  #drawDefinition({ dice }: Process): StreamDefinition<Order> {
    return this.#plan.hasPackedItems && dice.chance(0.5) ? PackedOrders : Orders;
  }

  #run(process: Process, { producer, consumers, concurrency }: ProcessPlan): Program {
    const runs: Run[] = [];
    const life = { isClosing: false };
    if (producer !== undefined) void this.#produce(process, producer, runs, life);
    for (const [index, plan] of consumers.entries()) {
      void this.#consume(process, plan, `consumer ${index} of ${process.machine.name}`, life);
    }
    if (this.#plan.hasPassiveConsumers) {
      void this.#consume(
        process,
        passivePlan,
        `the passive consumer of ${process.machine.name}`,
        life,
      );
      // A producer that waited for this consumer could never send its last items.
      process.node.streams.consume(Orders, { passive: true, tuning: { windowBytes: 1_024 } });
    }
    if (concurrency > 0) this.#work(process, concurrency, life);
    return {
      close: async () => {
        life.isClosing = true;
        for (const run of runs) run.isClosing = true;
      },
      logged: (_, { group, items } = {}) => {
        const run = runs.at(-1);
        if (run && group !== undefined && typeof items === "number") run.reportedLost += items;
      },
      ended: () => {
        for (const run of runs) run.isOpen = false;
      },
    };
  }

  async #produce(process: Process, plan: ProducerPlan, runs: Run[], life: Life): Promise<void> {
    const { node, dice } = process;
    while (!life.isClosing) {
      const id = this.#runs.length;
      const run = {
        id,
        peer: node.peer,
        plan,
        openedAt: this.#sim.now,
        get sent(): number {
          return producer.position.sequence;
        },
        isOpen: true,
        isClosing: false,
        reportedLost: 0,
      };
      this.#runs.push(run);
      runs.push(run);
      const initialState = () => stateAfter(run.sent).map((n) => orderOf(id, n));
      const definition = this.#plan.hasPackedItems ? PackedOrders : Orders;
      const producer: Producer<Order> = node.streams.produce(definition, {
        lag: plan.lag,
        onlineWhen: { atLeast: plan.waits ? 1 : 0 },
        ...(plan.recent > 0 && { recent: { items: plan.recent } }),
        ...(plan.hasState && { initialState }),
      });
      const send = async (count: number): Promise<void> => {
        for (const end = run.sent + count; run.sent < end; ) {
          if (plan.waits && producer.online && producer.consumers.every(({ passive }) => passive)) {
            this.#sim.violation(`run ${id} is online without a consumer that counts`);
          }
          if (count % 3 === 0) await this.#sendList(process, producer, run, end - run.sent);
          else await producer.send(orderOf(id, run.sent));
        }
      };
      const close = async (): Promise<void> => {
        run.isOpen = false;
        run.isClosing = true;
        await producer.close();
        const problem = this.#group.checkClosed(run);
        if (problem !== undefined && process.isAlive) this.#sim.violation(problem);
      };
      try {
        do {
          await send(dice.between(1, 12));
          await sleep(process.clock, dice.between(0, 400));
        } while (this.#phase === "active" && !dice.chance(plan.reopens));
        if (this.#phase !== "active") {
          while (this.#phase === "resting") await sleep(process.clock, 100);
          await send(run.sent % 2 === 0 ? 1 : 2); // the last item matches the filter
          return void this.#ended.set(run, { process, close });
        }
      } catch (error) {
        if (!isMosaikError(error, "CLOSED")) throw error;
      }
      this.#reopening.add(process);
      await close();
      this.#reopening.delete(process);
    }
  }

  /** Sends the next items as a list, and gives up if they find no room soon. */
  async #sendList(
    process: Process,
    producer: Producer<Order>,
    run: Run,
    count: number,
  ): Promise<void> {
    const first = run.sent;
    const orders = Array.from({ length: count }, (_, index) => orderOf(run.id, first + index));
    const stop = new AbortController();
    const timer = process.clock.after(listPatienceMs, () => stop.abort());
    let reported = count;
    try {
      await producer.sendMany(orders, { signal: stop.signal });
    } catch (error) {
      reported = isMosaikError(error) ? Number(error.data["sent"]) : 0;
      if (reported > 0) this.#sim.count("listsSentInPart");
      if (error !== stop.signal.reason && !isMosaikError(error, "ABORTED")) throw error;
    } finally {
      timer.cancel();
      if (reported !== run.sent - first)
        this.#sim.violation(
          `run ${run.id} has sent ${run.sent - first} items of a list, but reports ${reported}`,
        );
    }
  }

  async #consume(process: Process, plan: ConsumerPlan, name: string, life: Life): Promise<void> {
    const { node, dice, clock } = process;
    const sim = this.#sim;
    const model = new ConsumerModel(this.#runs, plan);
    const reader: Reader = { name, model, consumer: undefined };
    this.#readers.set(reader, process);
    if (plan.afterMs > 0) await sleep(clock, plan.afterMs);
    let start: StreamStart = plan.start === "position" ? "first" : plan.start;
    while (!life.isClosing) {
      model.startedAt = sim.now;
      const definition = this.#drawDefinition(process);
      const consumer: ConsumerFrom<Order, StreamStart> = node.streams.consume(definition, {
        start,
        passive: plan.isPassive === true,
        tuning: { windowBytes: plan.windowBytes },
        ...(plan.selects === "filter" && { filter: { isEven: true } }),
        ...(plan.selects === "latest-by" && { lag: { latestBy: "key" } }),
      });
      reader.consumer = consumer;
      for await (const delivery of consumer.deliveries()) {
        if (!process.isAlive) return; // the promises of a dead process still settle
        model.getsEnds = this.#group.isUndisturbed;
        const problem = checkContent(delivery) ?? model.take(delivery);
        if (problem !== undefined) sim.violation(`${name} ${problem}`);
        sim.count({ item: "consumed", gap: "gaps", "initial-state": "states" }[delivery.kind]);
        if (this.#phase !== "active") continue;
        if (plan.pauses && dice.chance(0.03)) await sleep(clock, dice.between(0, 2_000));
        if (plan.start === "position" && dice.chance(0.03)) break;
      }
      await consumer.close();
      start = { position: consumer.position };
      await sleep(clock, dice.between(0, 500));
    }
  }

  #work(process: Process, concurrency: number, life: Life): void {
    const { node, dice, clock } = process;
    const judge = (problem: string | undefined): void => {
      if (problem !== undefined) this.#sim.violation(`${process.machine.name} ${problem}`);
    };
    const handle = async (order: Order, { attempt, signal }: ItemRun): Promise<void> => {
      if (!process.isAlive) return; // the promises of a dead process still settle
      const run = this.#runs[order.run] as Run; // every item names its run
      judge(checkOrder(order));
      judge(this.#group.begin(run, order, process, attempt, this.#sim.now));
      if (process.machine.isFailing) this.#group.fail(run, order, this.#sim.now);
      process.machine.throwIfFailing();
      const isSlow = this.#phase === "active" && !this.#group.isUndisturbed && dice.chance(0.1);
      if (isSlow && dice.chance(0.3)) void replaceWorker();
      const aborted = new Promise((resolve) => signal.addEventListener("abort", resolve));
      await Promise.race([sleep(clock, dice.between(0, isSlow ? slowMsMax : 30)), aborted]);
      if (signal.aborted) {
        // It ignores the abort, for nearly as long as it may.
        this.#sim.count("abortsIgnored");
        await sleep(clock, abortedMsMax - 100);
      }
      if (dice.chance(0.05) || order.n === poisonOf(run)) {
        this.#group.fail(run, order, this.#sim.now);
        throw new Error("the handler has failed");
      }
      judge(this.#group.finish(run, order));
      this.#sim.count("handled");
    };
    const startWorker = () =>
      node.streams.work(this.#drawDefinition(process), "shipping", handle, {
        concurrency,
        onGap: ({ producer, count = 0 }) => this.#group.countGap(producer, count),
      });
    let worker: StreamWorker | undefined = startWorker();
    /** Closes the worker under a slow handler, which aborts that handler in a process that lives on. */
    const replaceWorker = async (): Promise<void> => {
      const closing = worker;
      if (closing === undefined) return;
      worker = undefined;
      await closing.close({ timeoutMs: 200 });
      if (process.isAlive && !life.isClosing) worker = startWorker();
    };
  }
}

/** Every item must be readable, and arrive as it was sent, in whichever form it has travelled. */
function checkContent(delivery: Delivery<Order> | InitialState<Order>): string | undefined {
  if (delivery.kind === "item") return checkOrder(delivery.item);
  if (delivery.kind === "initial-state") return delivery.items.map(checkOrder).find(Boolean);
  return isMosaikError(delivery.reason, "INVALID_VALUE") ? "cannot read an item" : undefined;
}

function checkOrder(order: Order): string | undefined {
  if (isDeepStrictEqual(order, orderOf(order.run, order.n))) return undefined;
  return `has got a changed item: ${JSON.stringify(order)}`;
}

function reportsFailing({ node }: Process, sequence: number): boolean {
  return node.status.value.problems.some(
    ({ name, facts }) => name === "stream.item-failing" && facts["sequence"] === sequence,
  );
}

/** Says whether a process has begun to shut down. */
interface Life {
  readonly isClosing: boolean;
}
