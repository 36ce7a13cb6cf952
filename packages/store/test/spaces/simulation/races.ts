import type { Dice, Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { cancelMove, moveData } from "@mosaik/store/internal";
import { defineList, defineMap, type SharedList } from "mosaik";
import { z } from "zod";
import { collect } from "../../jobs/setup.ts";
import { insist } from "../../jobs/simulation/expectations.ts";
import { raceBugs } from "./planted-bugs.ts";

const spaces = ["default", "other"] as const;
const Line = defineList("raced-line", { schema: z.number() });
const Marks = defineMap("raced-marks", { schema: z.number() });
const collections = [Line.name, Marks.name];

const races = ["called-off", "moved", "moved-and-back"] as const;
type Race = (typeof races)[number];

/**
 * A client hears nothing while its data is moved, or while a move is called off. Its writes must still be applied once and
 * in order, and its replica must miss nothing. The random faults of `moves` rarely line up like this.
 */
export const moveRaces: Workload<readonly Race[]> = {
  name: "move-races",
  plan: (dice) => dice.sample(races, races.length),
  conditions: () => ({ spaces }),
  plantedBugs: raceBugs,
  create: (sim, plan, dice) => new RacesRun(sim, plan, dice),
};

class RacesRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: readonly Race[];
  readonly #dice: Dice;
  readonly #client: Machine;
  readonly #operator: Machine;
  /** The calls of the client. Each pushes its own index. */
  readonly #pushes: Promise<unknown>[] = [];
  #line: SharedList<number> | undefined;
  #moves = 0;

  constructor(sim: Simulation, plan: readonly Race[], dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    this.#client = sim.addMachine({ name: "racing client" });
    this.#operator = sim.addMachine({ name: "racing operator", isSpared: true });
  }

  async start(): Promise<void> {
    await this.#sim.untilSettled();
    await Promise.all([this.#client.start(), this.#operator.start()]);
    await this.#mark();
  }

  async act(): Promise<void> {
    const sim = this.#sim;
    const replica = await (await this.#client.runningProcess.node.open(Marks)).replica();
    for (const race of this.#plan) {
      // These writes lead the client to the present space of the list.
      await this.#push();
      await Promise.all(this.#pushes);
      sim.trace(`race: ${race}`);
      if (race === "called-off") await this.#callOffBetweenWrites();
      else await this.#moveAndLoseAnswers(race === "moved" ? 1 : 2);
      await Promise.all(this.#pushes);
      await sim.untilSettled();
      const hasAllMarks = (): boolean => [...replica.keys()].length === this.#moves + 1;
      await sim.expect("the replica has the mark of every move", hasAllMarks, 20_000);
    }
  }

  async settle(): Promise<void> {
    const line = await this.#operator.runningProcess.node.open(Line);
    const values = await insist(this.#sim, () => collect(line.values()));
    if (values.join() !== [...this.#pushes.keys()].join())
      this.#sim.violation(`${this.#pushes.length} pushes have left the list ${values}`);
  }

  /** Violations are reported when they happen. */
  check(): string[] {
    return [];
  }

  /** The frozen set refuses some writes, and the next ones arrive after the call-off. */
  async #callOffBetweenWrites(): Promise<void> {
    const { client } = this.#operator.runningProcess.node.data;
    const interruption = new AbortController();
    const { signal } = interruption;
    await moveData(client, this.#nextMove, {
      signal,
      onProgress: ({ step }) => {
        if (step === "copying") interruption.abort();
      },
    }).catch((error: unknown) => {
      if (error !== signal.reason) throw error;
    });
    using _deafness = this.#deafen();
    await this.#push();
    await cancelMove(client, this.#nextMove.from);
    await this.#push();
  }

  /** The source applies some writes, but its answers and its changes are lost with its leader after the moves. */
  async #moveAndLoseAnswers(moves: number): Promise<void> {
    const space = this.#nextMove.from;
    using _deafness = this.#deafen();
    await this.#push();
    for (let left = moves; left > 0; left--) {
      await moveData(this.#operator.runningProcess.node.data.client, this.#nextMove, {});
      this.#moves++;
      await this.#mark();
    }
    await this.#sim.inflict("kill-leader", { space, ms: this.#dice.between(50, 500) });
  }

  get #nextMove() {
    const [one, other] = spaces;
    const [from, to] = this.#moves % 2 === 0 ? [one, other] : [other, one];
    return { collections, from, to };
  }

  #deafen(): Disposable {
    const dataNodes = this.#sim.dataNodes.map(({ peer }) => peer);
    return this.#sim.network.partitionOneWay(dataNodes, [this.#client.peer]);
  }

  /** Sends a few writes, and gives them time to arrive. */
  async #push(): Promise<void> {
    this.#line ??= await this.#client.runningProcess.node.open(Line);
    for (let left = this.#dice.between(1, 3); left > 0; left--)
      this.#pushes.push(this.#line.push(this.#pushes.length));
    await this.#sim.sleep(this.#dice.between(30, 100));
  }

  async #mark(): Promise<void> {
    await (await this.#operator.runningProcess.node.open(Marks)).set(`move ${this.#moves}`, 0);
  }
}
