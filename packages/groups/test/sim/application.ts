import { isMosaikError, type Random } from "@mosaik/primitives";
import { randomInteger } from "@mosaik/primitives/internal";
import type { Group } from "../../src/index.ts";
import type { Command, RegistersMachine } from "./history.ts";
import type { Process } from "./process.ts";
import type { Simulation } from "./simulation.ts";

/** A handle to the simulated group. */
export type RegistersGroup = Group<RegistersMachine>;

/** Errors after which a command has not taken effect, and never will. */
const refusals = new Set(["NO_QUORUM", "OVERLOADED", "CLOSED"]);
/** Errors after which the outcome is unknown. */
const unknownOutcomes = new Set(["UNKNOWN_OUTCOME", "STORAGE_FAILED", "HALTED"]);

/** A client of the group in one process. It writes, swaps and reads, sometimes concurrently. */
export class Application {
  readonly #sim: Simulation;
  readonly #process: Process;
  readonly #group: RegistersGroup;
  readonly #random: Random;
  readonly #number: number;
  readonly #readShare: number;
  #lastValue = 0;
  /** Position and instance of the state that answered the last query. */
  #position = 0;
  #instance = "";

  constructor(sim: Simulation, process: Process, group: RegistersGroup, number: number) {
    this.#sim = sim;
    this.#process = process;
    this.#group = group;
    this.#number = number;
    this.#random = sim.world.random(`application ${number}`);
    this.#readShare = [0, 0.3, 0.6, 0.9][randomInteger(this.#random, 0, 3)] ?? 0;
  }

  /** Runs operations until the process or the group ends. */
  async run(): Promise<void> {
    const { swarm } = this.#sim;
    const isBusy = swarm.faults.has("busy-clients");
    while (!this.#sim.isHealing && this.#group.status.value.state !== "closed") {
      await this.#process.sleep(this.#random.next() * 2 * swarm.thinkMs);
      if (isBusy) await Promise.all([this.#operateSoon(), this.#operateSoon()]);
      else {
        const count = this.#random.next() < 0.1 ? 3 : 1;
        await Promise.all(Array.from({ length: count }, () => this.#operate()));
      }
    }
  }

  /** Begins an operation while the requests of others are on their way. */
  async #operateSoon(): Promise<void> {
    await this.#process.sleep(this.#random.next() * 4 * this.#sim.swarm.delayMs);
    await this.#operate();
  }

  /** Writes until one command is acknowledged. False if the group ended before. */
  async probe(): Promise<boolean> {
    for (;;) {
      if (await this.#execute(0, "write")) return true;
      if (this.#group.status.value.state === "closed") return false;
      await this.#process.sleep(50);
    }
  }

  async #operate(): Promise<void> {
    const key = randomInteger(this.#random, 0, this.#sim.swarm.keys - 1);
    const draw = this.#random.next();
    if (draw < this.#readShare) await this.#read(key, this.#random.next() < 0.7);
    else if (this.#random.next() < 0.1) await this.#propose(key);
    else await this.#execute(key, this.#random.next() < 0.3 ? "swap" : "write");
  }

  #nextCommand(key: number, kind: Command["kind"]): Command {
    const id = this.#sim.ledger.nextId(this.#number);
    return { id, key, kind, expected: kind === "swap" ? this.#lastValue : 0, value: id };
  }

  async #execute(key: number, kind: Command["kind"]): Promise<boolean> {
    const { ledger } = this.#sim;
    const command = this.#nextCommand(key, kind);
    const operation = ledger.begin(key, command);
    try {
      const output = await this.#group.execute("change", command);
      const { instance, committed } = this.#group.status.value;
      ledger.acknowledge(command, { instance, index: committed });
      ledger.finish(operation, { output });
      if (output === 1) this.#lastValue = command.value;
      return true;
    } catch (error) {
      if (this.#isRefused(error)) ledger.refuse(operation, command.id);
      return false;
    }
  }

  /** Sends a command without waiting for its result. */
  async #propose(key: number): Promise<void> {
    const command = this.#nextCommand(key, "write");
    const operation = this.#sim.ledger.begin(key, command);
    try {
      await this.#group.feed("change", command);
    } catch (error) {
      if (this.#isRefused(error)) this.#sim.ledger.refuse(operation, command.id);
    }
  }

  async #read(key: number, isStrong: boolean): Promise<void> {
    const operation = isStrong ? this.#sim.ledger.begin(key) : undefined;
    try {
      const consistency = isStrong ? "strong" : "weak";
      const { value, position } = await this.#group.query("read", key, { consistency });
      const { instance } = this.#group.status.value;
      if (instance === this.#instance && position < this.#position) {
        this.#sim.fail("a query sees an older state than the one before");
      }
      this.#instance = instance;
      this.#position = position;
      this.#lastValue = value.value;
      const { value: output, version } = value;
      if (operation) this.#sim.ledger.finish(operation, { output, version });
    } catch (error) {
      this.#isRefused(error);
      if (operation) this.#sim.ledger.refuse(operation); // a failed query has no effect
    }
  }

  /** True if the operation has certainly not taken effect. */
  #isRefused(error: unknown): boolean {
    const code = isMosaikError(error) ? error.code : undefined;
    if (code !== undefined && refusals.has(code)) return true;
    if (code === undefined || !unknownOutcomes.has(code))
      this.#sim.fail(`unexpected error in an application: ${error}`);
    return false;
  }
}
