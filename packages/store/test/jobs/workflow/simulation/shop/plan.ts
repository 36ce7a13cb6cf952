import type { Dice, FaultName } from "@mosaik/simulator";

/** The `bad` release is the `new` release with a {@link Flaw}. */
export type Release = "old" | "new" | "bad";

const flaws = ["value-schema", "signal-schema", "handler-throws", "step-throws"] as const;
/** What is wrong with the bad release: it cannot read orders or approvals, or it throws once an order is paid. */
export type Flaw = (typeof flaws)[number];

/** What a customer does, and what happens to the order. Its number is its place in the plan. */
export interface Order {
  readonly number: number;
  /** `slow` takes the money and never answers the first request, `down` answers with 503, and `busy` with 429. */
  readonly bank: "fine" | "slow" | "down" | "busy" | "declines";
  /** How many gift notes the customer sends before the checkout. */
  readonly notes: number;
  /** Whether the customer sends one more note at the end, for which nothing waits. */
  readonly hasLateNote: boolean;
  readonly decision: "approval" | "withdrawal" | "timeout";
  /** An `outage` lasts for half a minute, during which the order keeps its lock. */
  readonly carrier: "fine" | "down" | "outage" | "refuses";
  /** The step at whose start an operator cancels the job. */
  readonly cancelledIn: string | undefined;
}

/** What a seed consists of. */
export interface Plan {
  readonly dataNodes: 1 | 3;
  readonly workers: number;
  /** The releases that are rolled out, one after the other. All workers begin with the old release. */
  readonly deploys: readonly Release[];
  readonly flaw: Flaw;
  /** Whether the new release uses the name of a step for a sleep. The last worker then keeps the old release. */
  readonly reusesName: boolean;
  /** Without faults, the only disturbances are the graceful shutdowns of the deploys. */
  readonly faults: readonly FaultName[];
  readonly orders: readonly Order[];
}

/** For this long, orders arrive, releases are deployed and faults begin, in milliseconds. */
export const busyMs = 8_000;

const faults: readonly FaultName[] = [
  "kill-client",
  "pause-client",
  "isolate-client",
  "deafen",
  "mute",
  "lossy",
  "kill-leader",
  "pause-leader",
  "isolate-leader",
  "power-loss",
];

/** The plan of a seed. Even seeds have no faults. */
export function planOf(dice: Dice, seed: number): Plan {
  const isCalm = seed % 2 === 0;
  return {
    dataNodes: !isCalm && dice.chance(0.3) ? 3 : 1,
    workers: dice.between(2, 3),
    deploys: dice.pick([
      ["bad", "old", "new"],
      ["new", "bad", "new"],
      ["new", "old", "new"],
    ]),
    flaw: dice.pick(flaws),
    reusesName: dice.chance(0.2),
    faults: isCalm ? [] : dice.sample(faults, dice.between(1, 3)),
    orders: Array.from({ length: dice.between(6, 12) }, (_, number) => drawOrder(dice, number)),
  };
}

/** Draws what happens to an order. Only the first order of a shop can meet an outage. */
export function drawOrder(dice: Dice, number: number): Order {
  return {
    number,
    bank: dice.pick(["fine", "fine", "fine", "slow", "slow", "down", "busy", "declines"]),
    notes: dice.between(0, 3),
    hasLateNote: dice.chance(0.3),
    decision: dice.chance(0.75) ? "approval" : dice.pick(["withdrawal", "timeout"]),
    carrier:
      number === 0 && dice.chance(0.3)
        ? "outage"
        : dice.pick(["fine", "fine", "fine", "down", "down", "refuses"]),
    cancelledIn: dice.chance(0.25)
      ? dice.pick(["charge", "insure", "quote:air", "ship", "sms"])
      : undefined,
  };
}
