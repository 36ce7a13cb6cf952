import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

const usesLead = ({ kind }: Plan): boolean => kind === "lead";

/** Bugs that the model of leaders must find. Each trips another check. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "unfenced-leader",
    bug: "a command of a leader is fenced only if it has the signal",
    patches: [{ from: "const fence = work.fenceOf(work.caller);", to: "const fence = undefined;" }],
    violation: /a commit of the token/,
    needs: usesLead,
    seed: 1,
  },
  {
    name: "work-outlasts-signal",
    bug: "the work of a leader is closed only when its function has ended",
    patches: [
      {
        from: "else this.#closeWork();",
        to: "else void this.ended.then(() => this.#closeWork());",
      },
    ],
    violation: /after it had to stop/,
    needs: ({ passesSignal }) => !passesSignal,
    seed: 2,
  },
  {
    name: "handlers-not-awaited",
    bug: "a hand-over waits for the leader's function, but not for its handlers",
    patches: [
      { from: "return this.leader.begin(this);", to: "return new LeaderScope(this.leader, this);" },
    ],
    violation: /has worked beside/,
    seed: 1,
  },
  {
    name: "late-hand-over",
    bug: "a closing node keeps the lead until its unrelated handlers have ended",
    patches: [{ from: "this.#init.retired();", to: "" }],
    violation: /have paused for/,
    needs: usesLead,
    seed: 1,
  },
  {
    name: "fenced-too-early",
    bug: "a leader that hands over as planned cannot commit its last block",
    patches: [
      {
        from: "if (fence?.signal.aborted) return failed(fence.signal.reason);",
        to: 'if (fence && work.caller.leader.state !== "leading") return failed(closed());',
      },
    ],
    violation: /could not commit/,
    needs: usesLead,
    seed: 1,
  },
  {
    name: "calls-stay-behind",
    bug: "a call waits at a replaced leader until its connection counts as lost",
    patches: [{ from: "this.#context.watchLeaders(this);", to: ";" }],
    violation: /although the successor had started/,
    seed: 1,
  },
  {
    name: "hung-leader-stays",
    bug: "a member whose earlier run hangs keeps the lead",
    patches: [{ from: "void this.#giveWay()", to: "{}" }],
    violation: /has not given way/,
    needs: usesLead,
    seed: 1,
  },
];
