import type { PlantedBug } from "@mosaik/simulator";

/** The bugs that the workload `reads` must find. Each breaks another condition of a read with witnesses. */
export const readBugs: readonly PlantedBug[] = [
  {
    name: "unwitnessed-answer",
    bug: "a client uses the answer of the leader without waiting for its witnesses",
    patches: [{ from: "if (this.#witnesses.holds(answer)) continue;", to: "" }],
    violation: /a stale read/,
    seed: 3,
  },
  {
    name: "unwitnessed-hedge",
    bug: "a client that hedges its reads takes the leader's first answers for those of the hedge",
    patches: [
      {
        from: "this.#listener.late(readIdsOf(this.#questions));",
        to: `this.#waiting = { state: "untimed" };
          this.#listener.confirmed(this.#questions.splice(0).flatMap(({ held }) => held));`,
      },
    ],
    violation: /a stale read/,
    seed: 3,
  },
  {
    name: "early-witness",
    bug: "a read shares a question to the witnesses that was sent before the read began",
    patches: [
      {
        from: "this.#questions.push({ first, last, sentAtMs, missing: new Set(chosen), held: [] });",
        to: `const open = this.#questions.at(-1);
          if (open?.last === first - 1) Object.assign(open, { last });
          else this.#questions.push({ first, last, sentAtMs, missing: new Set(chosen), held: [] });`,
      },
      {
        from: "({ last }) => last === message.id",
        to: "({ first, last }) => first <= message.id && message.id <= last",
      },
    ],
    violation: /a stale read/,
    seed: 3,
  },
  {
    name: "voteless-witness",
    bug: "a leader takes the witnesses of a read for its voters, although they have lost their votes",
    patches: [{ from: "witnesses.term, witnesses.has)", to: "witnesses.term, () => true)" }],
    violation: /a stale read/,
    needs: (_, { isDurable }) => !isDurable,
    seed: 5,
  },
];
