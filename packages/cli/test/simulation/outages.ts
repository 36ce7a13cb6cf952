import type { Dice, Machine, Simulation, WorkloadRun } from "@mosaik/simulator";
import { defineFunction, defineMachine, defineMap, GroupKey } from "mosaik";
import { isChecking } from "mosaik/internal";
import { type NetworkHealth, type NetworkWatch, watchNetwork } from "mosaik/operations";
import { z } from "zod";

const lookEveryMs = 500;
/** How long the verdict may take to follow a crash or a start, in milliseconds. */
const followMs = 30_000;

const Price = defineFunction("price", { input: z.number(), output: z.number() });
const Seats = defineMachine("seats", {
  initial: () => ({ taken: 0 }),
  apply: { take: (state) => ++state.taken },
});
const key = GroupKey.of(new Uint8Array(16).fill(7));

/** Programs restart, crash and come back in a random order, and the verdict must say exactly what is missing. */
export class OutagesRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #dice: Dice;
  readonly #operator: Machine;
  readonly #handler: Machine;
  readonly #workers: readonly [Machine, Machine];
  readonly #members: readonly Machine[];

  constructor(sim: Simulation) {
    const add = (name: string, tag: string, keepsIdentity = false): Machine =>
      sim.addMachine({ name, keepsIdentity, options: { tags: [tag] } });
    this.#sim = sim;
    this.#dice = sim.dice("outages");
    this.#operator = add("operator", "name=operator");
    this.#handler = add("pricer", "name=pricer", true);
    this.#workers = [add("worker 1", "worker"), add("worker 2", "worker")];
    this.#members = ["usher-1", "usher-2"].map((name) => add(name, `name=${name}`));
  }

  async start(): Promise<void> {
    this.#handler.run(({ node }) => void node.functions.serve(Price, (amount) => amount));
    for (const member of this.#members)
      member.run(
        ({ node }) => void node.groups.join(Seats, { key, founders: 2, storage: "memory" }),
      );
    const machines = [this.#operator, this.#handler, ...this.#workers, ...this.#members];
    await Promise.all(machines.map((machine) => machine.start()));
  }

  async act(): Promise<void> {
    using watch = watchNetwork(this.#operator.runningProcess.node);
    await this.#expect(watch, "the start", []);
    const stories = [this.#restartWorker, this.#loseHandler, this.#loseGroup, this.#loseData];
    while (stories.length > 0) {
      const story = this.#dice.pick(stories);
      stories.splice(stories.indexOf(story), 1);
      await story.call(this, watch);
    }
    // The nodes that have replaced crashed ones leave, which must not bring those crashes back.
    await this.#deploy(watch);
    await Promise.all([...this.#workers, ...this.#members].map((machine) => machine.stop()));
    await this.#expect(watch, "a scale-down", []);
  }

  async settle(): Promise<void> {}

  /** Every verdict was judged when it was given. */
  check(): string[] {
    return [];
  }

  /** Graceful restarts must not even interrupt the green. */
  async #deploy(watch: NetworkWatch): Promise<void> {
    for (const machine of [...this.#workers, this.#handler]) {
      const restart = machine.restart("close", this.#dice.between(0, 2_000));
      for (const endMs = this.#sim.now + 5_000; this.#sim.now < endMs; ) {
        const { summary } = await this.#look(watch);
        if (!summary.includes("no problems"))
          this.#sim.violation(`during a deploy, the verdict says: ${summary}`);
      }
      await restart;
    }
  }

  async #restartWorker(watch: NetworkWatch): Promise<void> {
    const [worker, sibling] = this.#workers;
    const losesSibling = this.#dice.chance(0.5);
    if (losesSibling) sibling.crash();
    const kills = this.#dice.pick([2, 3, 4]);
    for (let left = kills; left > 0; left--) {
      await worker.restart("killed", this.#dice.between(200, 5_000));
      await this.#sim.sleep(this.#dice.between(5_000, 10_000));
    }
    // Three crashes in a row are a crash loop, which is reported for a minute.
    if (kills >= 3) await this.#sim.sleep(60_000);
    if (losesSibling) {
      await this.#expect(watch, "the loss of one worker", [/^\S+ disappeared$/]);
      await worker.restart("close", this.#dice.between(0, 2_000));
      await this.#expect(watch, "a deploy beside a lost worker", [/^\S+ disappeared$/]);
      await sibling.start();
    }
    await this.#expect(watch, "the restarts of a worker", []);
  }

  async #loseHandler(watch: NetworkWatch): Promise<void> {
    const { node } = this.#operator.runningProcess;
    let isCalling = true;
    const calling = (async () => {
      for (; isCalling; await this.#sim.sleep(1_000))
        node.functions.call(Price, 1, { timeoutMs: 2_000 }).catch(() => {});
    })();
    const isGraceful = this.#dice.chance(0.5);
    if (isGraceful) await this.#handler.stop();
    else this.#handler.crash();
    const crash = isGraceful ? [] : [/^pricer disappeared$/];
    await this.#expect(watch, "the end of the handler", [
      /^The function price has no handler$/,
      ...crash,
    ]);
    await this.#handler.start();
    await this.#expect(watch, "the return of the handler", []);
    isCalling = false;
    await calling;
  }

  async #loseGroup(watch: NetworkWatch): Promise<void> {
    for (const member of this.#members) {
      member.crash();
      await this.#sim.sleep(this.#dice.between(0, 8_000));
    }
    await this.#expect(watch, "the loss of a group", [/^No member of seats is running$/]);
    await Promise.all(this.#members.map((member) => member.start()));
    await this.#expect(watch, "the return of a group", []);
  }

  async #loseData(watch: NetworkWatch): Promise<void> {
    const { node } = this.#operator.runningProcess;
    await (await node.open(defineMap("counts", { schema: z.number() }))).set("a", 1);
    const restarts = this.#sim.dataNodes.map((one) => one.restart("killed", 20_000));
    for (const endMs = this.#sim.now + 20_000; this.#sim.now < endMs; ) await this.#look(watch);
    await Promise.all(restarts);
    await this.#expect(watch, "the return of the data node", []);
  }

  /** Checks that the verdict comes to have exactly these alarms, and keeps them. */
  async #expect(watch: NetworkWatch, after: string, wanted: readonly RegExp[]): Promise<void> {
    const sim = this.#sim;
    for (const dueMs = sim.now + followMs; sim.now < dueMs + 5_000; ) {
      const health = await this.#look(watch);
      if (sim.now < dueMs) continue;
      const titles = health.problems.flatMap(({ severity, title }) =>
        severity === "notice" ? [] : title,
      );
      const isTrue =
        titles.length === wanted.length &&
        wanted.every((one) => titles.some((title) => one.test(title)));
      if (!isTrue)
        return sim.violation(`after ${after}, the verdict has: ${titles.join("; ") || "nothing"}`);
      if (isChecking(health)) return sim.violation(`after ${after}, the verdict is still checking`);
    }
  }

  async #look(watch: NetworkWatch): Promise<NetworkHealth> {
    await this.#sim.sleep(lookEveryMs);
    const health = watch.assess();
    if (health.missing.length > 0 && health.summary.includes("no problems"))
      this.#sim.violation(`a node is missing, but the verdict says: ${health.summary}`);
    return health;
  }
}
