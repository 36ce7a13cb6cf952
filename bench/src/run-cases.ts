import type { BenchOptions } from "./options.ts";
import type { CallTable } from "./processes/calls.ts";
import { Child, type ChildInit, killChildren } from "./processes/child.ts";
import { endWithSignals } from "./processes/signals.ts";
import { selectNamed } from "./select.ts";

/** Measurements by name, such as `natsP99us`: the side, if the case has several, then the figure and its unit. */
export type Figures = Readonly<Record<string, number>>;

/** The result of a case. */
interface Outcome {
  readonly case: string;
  readonly figures: Figures;
}

/** Called with each case as soon as it has been measured. */
export type OnOutcome = (outcome: Outcome) => void;

/** A case that starts its own processes. */
export interface BenchCase {
  readonly name: string;
  readonly run: (options: BenchOptions, seats: Seats) => Promise<Figures>;
}

/** The processes of a case, which end with it. */
export class Seats {
  readonly #profile: string | undefined;
  readonly #started: { stop(): Promise<void> }[] = [];

  constructor(profile: string | undefined) {
    this.#profile = profile;
  }

  /** Starts a process that runs a module, with further flags of Node.js if any are given. */
  start<Table extends CallTable<Table>>(
    program: URL,
    role: string,
    flags: readonly string[] = [],
  ): Child<Table> {
    return this.#start({ program, role, flags });
  }

  /** Starts a process that runs a compiled program on the built packages. */
  startBuilt<Table extends CallTable<Table>>(
    program: URL,
    role: string,
    flags: readonly string[] = [],
  ): Child<Table> {
    return this.#start({ program, role, flags, isBuilt: true });
  }

  /** Starts a process through another command, such as `unshare`. */
  startUnder<Table extends CallTable<Table>>(
    launcher: readonly string[],
    program: URL,
    role: string,
  ): Child<Table> {
    return this.#start({ program, role, launcher });
  }

  #start<Table extends CallTable<Table>>(init: Omit<ChildInit, "side">): Child<Table> {
    const child = new Child<Table>({ ...init, side: "ours", profile: this.#profile });
    this.#started.push(child);
    return child;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#started.splice(0).map((child) => child.stop()));
    killChildren();
  }
}

/**
 * Measures the chosen cases, one after the other. Returns `false` if one of them failed, and prints the reason to
 * stderr.
 *
 * @throws `RangeError` if there is no such case.
 */
export async function runCases(
  all: readonly BenchCase[],
  options: BenchOptions,
  onOutcome: OnOutcome,
): Promise<boolean> {
  endWithSignals();
  let allWell = true;
  for (const { name, run } of selectNamed(all, options.cases)) {
    const seats = new Seats(options.profile);
    try {
      onOutcome({ case: name, figures: await run(options, seats) });
    } catch (error) {
      console.error(`${name} failed:`, error);
      allWell = false;
    } finally {
      await seats.stop();
    }
  }
  return allWell;
}
