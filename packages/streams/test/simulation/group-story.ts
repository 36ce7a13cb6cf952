import { PermanentError } from "@mosaik/primitives";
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
import { type BatchRun, defineStream, type Producer, type StreamDefinition } from "@mosaik/streams";
import { BadRelease } from "./bad-release.ts";
import { type Account, GroupLedger } from "./group-ledger.ts";
import { type GroupPlan, groupPlanOf, type Load, type WorkerPlan } from "./group-plan.ts";
import { JudgedWorker } from "./judged-worker.ts";
import { groupBugs } from "./planted-bugs.ts";
import { type KeyedItem, ProgressModel } from "./progress-model.ts";

/** Long enough for the held keys of a lost worker to pass on, and for a producer to starve. */
const stormMs = 30_000;
const group = "workers";

/** Up to a dozen producers share the workers of one consumer group, while both come, go and fail. */
export const consumerGroups: Workload<GroupPlan> = {
  name: "consumer-groups",
  plan: groupPlanOf,
  conditions: ({ faults, regions, latencyMsMax, bytesPerSecond }) => ({
    dataNodes: 0,
    faults,
    faultEveryMs: 4_000,
    stormMs,
    regions,
    latencyMsMax,
    bytesPerSecond,
  }),
  plantedBugs: groupBugs,
  create: (sim, plan, dice) => new GroupStory(sim, plan, dice),
};

/** One run of a producer. */
interface Feed {
  readonly producer: Producer<KeyedItem>;
  readonly account: Account;
  /** What brings each item to its size. */
  readonly padding: Uint8Array;
}

class GroupStory implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: GroupPlan;
  readonly #dice: Dice;
  readonly #stream: StreamDefinition<KeyedItem>;
  readonly #ledger: GroupLedger;
  readonly #progress: ProgressModel;
  readonly #producerMachines: readonly Machine[];
  readonly #feeds = new Map<Machine, Feed>();
  /** How many more workers each fatal item crashes, by its id. */
  readonly #crashesLeft = new Map<number, number>();
  #release: BadRelease | undefined;
  #isOver = false;

  constructor(sim: Simulation, plan: GroupPlan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    const options = plan.isPartitioned ? { partitionBy: ({ key }: KeyedItem) => key } : {};
    this.#stream = defineStream<KeyedItem>("orders", options);
    this.#ledger = new GroupLedger(sim, plan);
    this.#progress = new ProgressModel(sim, group, plan.isPartitioned);
    for (const [number, worker] of plan.workers.entries()) {
      const program = (process: Process) => void this.#work(process, worker);
      sim.addMachine({ name: `worker ${number}`, program });
    }
    this.#producerMachines = plan.producers.map((load, number) => {
      const program = (process: Process) => this.#produce(process, load);
      return sim.addMachine({ name: `producer ${number}`, program });
    });
    for (let count = 0; count < plan.fatalItems; count++)
      this.#crashesLeft.set(dice.between(0, 100), 3);
  }

  async start(): Promise<void> {
    await Promise.all(this.#sim.machines.map((machine) => machine.start()));
  }

  async act(): Promise<void> {
    const [sim, dice, { producerFaults }] = [this.#sim, this.#dice, this.#plan];
    while (sim.isStormy) {
      await sim.sleep(dice.between(1, 4_000));
      const victim = dice.pick(this.#producerMachines);
      if (sim.isStormy && producerFaults.length > 0)
        void sim.inflict(dice.pick(producerFaults), { victim });
    }
    this.#isOver = true;
  }

  async settle(): Promise<void> {
    const [sim, ledger, feeds] = [this.#sim, this.#ledger, [...this.#feeds.values()]];
    await sim.expect("the group has handled every item", () => ledger.isSettled);
    await sim.expect("every producer has all workers", () =>
      feeds.every(({ producer }) => producer.consumers.length === this.#plan.workers.length),
    );
    // Credit that the storm has lost would show now, when nothing else wakes anybody up.
    for (const feed of feeds) this.#send(feed);
    await sim.expect("the group has handled the last items", () => ledger.isSettled);
    if (this.#plan.releaseCrashes === 0) return;
    const feed = this.#dice.pick(feeds);
    this.#release = new BadRelease(sim, this.#plan, this.#dice);
    await this.#release.run(feed.producer, feed.account, () => this.#send(feed));
  }

  check(): string[] {
    return [];
  }

  #produce(process: Process, load: Load): Program {
    const options = this.#plan.isRequired ? { requiredGroups: [group] } : {};
    const producer = process.node.streams.produce(this.#stream, options);
    const account = this.#ledger.open(process);
    // The rest of an item needs a few bytes too.
    const padding = new Uint8Array(Math.max(0, (load.itemBytes ?? 0) - 64));
    this.#feeds.set(process.machine, { producer, account, padding });
    this.#progress.addProducer(process, producer);
    void this.#feed({ producer, account, padding }, load);
    return {
      logged: (message) => {
        account.mayLose ||= process.isClosing && message.startsWith("data loss");
      },
      ended: (isCrash) => {
        account.mayLose ||= isCrash;
      },
    };
  }

  async #feed(feed: Feed, { burstMax, pauseMsMax, unfinishedMax }: Load): Promise<void> {
    const { process, unfinished } = feed.account;
    while (!this.#isOver && !process.isClosing) {
      if (unfinished.size < unfinishedMax)
        for (let left = process.dice.between(1, burstMax); left > 0; left--) this.#send(feed);
      await sleep(process.clock, process.dice.between(1, pauseMsMax));
    }
  }

  #send({ producer, account, padding }: Feed): void {
    const key = account.process.dice.between(1, this.#plan.keys);
    const item = { id: this.#ledger.nextId, key, ...(padding.length > 0 && { padding }) };
    if (producer.trySend(item) !== "sent") return;
    this.#ledger.sent(account, item);
    this.#progress.queued(producer.position.incarnation, item);
  }

  async #work(process: Process, plan: WorkerPlan): Promise<void> {
    const { clock, dice } = process;
    while (!process.isClosing) {
      const worker = new JudgedWorker(this.#sim, process, {
        stream: this.#stream,
        group,
        size: plan.size,
        concurrency: plan.concurrency,
        progress: this.#progress,
        handle: (items, run) => this.#handle(process, plan, items, run),
      });
      await sleep(clock, dice.between(1, 12_000));
      if (!plan.isRestless || this.#isOver) return;
      await worker.close();
      await sleep(clock, dice.pick([0, 50, 2_000]));
    }
  }

  /** The handler ignores its signal. After the storm it is quick, so that the backlogs end. */
  async #handle(
    { machine, clock, dice }: Process,
    { callMs }: WorkerPlan,
    items: readonly KeyedItem[],
    { attempt }: BatchRun,
  ): Promise<void> {
    const { hostility, stalls, acceptedSizeMax } = this.#plan;
    const misbehaves = (): boolean => !this.#isOver && dice.chance(hostility);
    using _call = this.#ledger.began(items);
    this.#sim.trace(`${machine.name} begins ${this.#ledger.describe(items)}`);
    await sleep(clock, this.#isOver ? Math.min(callMs, 10) : callMs);
    if (this.#release !== undefined) await this.#release.handle(machine, clock);
    if (items.some((item) => this.#crashes(item))) {
      void this.#sim.inflict("kill", { victim: machine, ms: dice.between(1, 2_000) });
      await new Promise(() => {});
    }
    if (misbehaves()) await sleep(clock, dice.pick([300, 300, 1_500, 10_000]));
    if (!this.#isOver && dice.chance(stalls)) await sleep(clock, 1_500);
    if (items.length > acceptedSizeMax) throw new Error("the batch is too large");
    machine.throwIfFailing();
    const isBad = ({ id }: KeyedItem): boolean => id % 97 === 13 && attempt <= 3;
    if (misbehaves()) throw new Error("no luck");
    // These workers have no `onDeadLetter`, so they must retry such an item like any other.
    // The items of a bad release are all innocent.
    const hasBadItems = hostility > 0 && this.#release === undefined;
    if (hasBadItems && items.some(isBad)) throw new PermanentError("a bad item");
    this.#ledger.handled(items);
  }

  #crashes({ id }: KeyedItem): boolean {
    const left = this.#crashesLeft.get(id) ?? 0;
    if (left === 0 || this.#isOver) return false;
    this.#crashesLeft.set(id, left - 1);
    this.#sim.count("crashesByItems");
    return true;
  }
}
