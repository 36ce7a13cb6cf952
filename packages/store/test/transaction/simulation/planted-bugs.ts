import type { Conditions, PlantedBug } from "@mosaik/simulator";

const isCalm = (_plan: unknown, { faults }: Conditions): boolean => faults.length === 0;

/** Bugs that the model must find. */
export const contentionBugs: readonly PlantedBug[] = [
  {
    name: "reservation-is-ignored",
    bug: "writes do not wait for a reservation",
    patches: [{ from: "until > now && changed.overlaps(keys)", to: "false" }],
    violation: /has needed \d+ attempts/,
    needs: isCalm,
    seed: 3,
  },
  {
    name: "refused-commit-keeps-its-followers",
    bug: "a transaction commits although one whose write it has read has not",
    patches: [{ from: "const [key, writer] of inherited ?? []", to: "const [key, writer] of []" }],
    violation: /was not applied as it has said|rests on a write that was never committed/,
    seed: 1,
  },
  {
    name: "error-in-line-is-not-validated",
    bug: "a callback's error reaches its caller although it rests on uncommitted writes",
    patches: [{ from: "!result.ok && !attempt.isDependent", to: "!result.ok" }],
    violation: /rests on a write that was never committed/,
    seed: 1,
  },
  {
    name: "nobody-gives-way",
    bug: "newer transactions commit during the turn of a slow one",
    patches: [{ from: 'turn.state === "held" && turn.order < order', to: "false" }],
    violation: /a slow transaction has needed \d+ attempts/,
    needs: isCalm,
    seed: 1,
  },
  {
    name: "signal-leaves-its-transaction",
    bug: "a transaction also sends its signal at once, in each attempt",
    patches: [
      {
        from: "transaction.defer(call(queue, signalJob,",
        to: "((sent) => transaction.defer(sent, void client.write([sent], { isInternal: true }).catch(() => {})))(call(queue, signalJob,",
      },
    ],
    violation: /but its job has \d+ signals/,
    seed: 1,
  },
];
