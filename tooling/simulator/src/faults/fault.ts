import type { Dice } from "../dice.ts";
import type { Machine } from "../machine.ts";
import type { Nemesis } from "../nemesis.ts";
import type { Simulation } from "../simulation.ts";

/** Something that goes wrong for a while. */
export interface Fault {
  /** Whom the nemesis chooses. A fault that hits `several` machines chooses them itself, and may start from its victim. */
  readonly victim: "any" | "client" | "data node" | "leader" | "several";
  /** True if it harms only the application. It is then left out of `sim.faults` and `sim.onFault`, so no model makes allowances for it. */
  readonly excusesNothing?: boolean;
  /** Does the harm, and resolves when it has repaired it. */
  inflict(strike: Strike): Promise<void>;
}

/** One occurrence of a fault. */
export interface Strike {
  readonly sim: Simulation;
  readonly nemesis: Nemesis;
  readonly dice: Dice;
  readonly victim: Machine;
  /** A space that the victim may hold, or any space if the victim is a client. */
  readonly space: string;
  /** How long it should last, in milliseconds. */
  readonly ms: number;
  /** Says that the cluster did not allow this fault, or a part of it, so that it does not count as having occurred. */
  skip(): void;
}

/** Keeps some harm in place for the length of a strike, and then ends it. */
export async function keep(
  { sim, ms }: Pick<Strike, "sim" | "ms">,
  ...harms: readonly Disposable[]
): Promise<void> {
  await sim.sleep(ms);
  for (const harm of harms) harm[Symbol.dispose]();
}

/** Makes a fault that gives up one copy of the data. It happens only while there are two healthy others on disk. */
export function risky(inflict: Fault["inflict"]): Fault["inflict"] {
  return async (strike) => {
    const { isDurable, dataNodes } = strike.sim.conditions;
    if (!isDurable || dataNodes < 3) return strike.skip();
    if (!(await strike.nemesis.delicately(() => inflict(strike)))) strike.skip();
  };
}
