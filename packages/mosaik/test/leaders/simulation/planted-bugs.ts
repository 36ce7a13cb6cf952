import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

const hasGroup = ({ kind }: Plan): boolean => kind === "group";

/** Bugs that the model of leaders must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "unfenced-leader",
    bug: "a command of a leader is fenced only if it has the signal",
    patches: [{ from: "const fence = work.callerFence;", to: "const fence = undefined;" }],
    violation: /a commit of the token/,
    needs: hasGroup,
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
    patches: [{ from: "this.#init.retired();", to: "Promise.resolve();" }],
    violation: /have paused for/,
    needs: hasGroup,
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
    needs: hasGroup,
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
    needs: hasGroup,
    seed: 1,
  },
  {
    name: "return-ends-leadership",
    bug: "a leadership ends when its function returns",
    patches: [
      {
        from: "await new Promise((resolve) => onAbort(this.signal, resolve));",
        to: 'this.#abort(new MosaikError("CLOSED", "the function has ended"));',
      },
    ],
    violation: /has ended when its function returned/,
    seed: 1,
  },
  {
    name: "unfenced-timer",
    bug: "a timer or a second loop is fenced only until the leader's function has ended",
    patches: [
      {
        from: "undefined : this.#fenceOf(caller);",
        to: "undefined : this.#fenceOf(caller?.isRunning ? caller : undefined);",
      },
    ],
    violation: /a commit of the token/,
    needs: hasGroup,
    seed: 1,
  },
  {
    name: "late-worker-stays",
    bug: "a worker that a former leader's code opens stays open",
    patches: [{ from: 'if (this.#state === "leading") return owned;', to: "return owned;" }],
    violation: /has begun a job .* after it had to stop/,
    needs: ({ passesSignal }) => !passesSignal,
    seed: 2,
  },
  {
    name: "fenced-job",
    bug: "the commands of a job are refused once its node no longer leads",
    patches: [{ from: "caller?.owned?.work.hasOwnLease", to: "false" }],
    violation: /a job of .* was refused/,
    needs: hasGroup,
    seed: 1,
  },
  {
    name: "run-beside-hung-run",
    bug: "a node starts its function again although the earlier run hangs",
    patches: [
      {
        from: "await detached(() => scope.run(() => run(this.signal)));",
        to: "await Promise.race([detached(() => scope.run(() => run(this.signal))), new Promise((resolve) => onAbort(this.signal, resolve))]);",
      },
    ],
    violation: /before its node's earlier run had ended/,
    seed: 1,
  },
  {
    name: "leadership-circles",
    bug: "a member whose earlier run hangs gives way after five seconds every time",
    patches: [
      { from: "hungLeaderWaitsMs.first[this.#attempts]", to: "hungLeaderWaitsMs.first[0]" },
    ],
    violation: /the leadership has circled/,
    needs: hasGroup,
    seed: 1,
  },
  {
    name: "hung-run-unreported",
    bug: "a node does not report a run that ignores its signal",
    patches: [{ from: "problems.set(LeaderHung, { subject: title }, message)", to: "{}" }],
    violation: /no hung run was reported/,
    seed: 2,
  },
  {
    name: "leave-does-not-wait",
    bug: "a leader leaves its group before its work has ended",
    patches: [{ from: "hasOthers ? this.work.pause(asker) : undefined;", to: "undefined;" }],
    violation: /in the leave at .* (has worked beside|could not commit)/,
    needs: hasGroup,
    seed: 1,
  },
  {
    name: "endless-stream-awaited",
    bug: "a hand-over waits for a streamed output without a deadline",
    patches: [{ from: "leaderScope.excuse();", to: ";" }],
    violation: /have paused for/,
    seed: 1,
  },
];
