import type { Mutant } from "../../../../../groups/test/campaign.ts";
import { mutant } from "../../queue/simulation/mutants.ts";
import {
  type Fault,
  type Instruction,
  type Plan,
  partsOf,
  type Racer,
  type Workflow,
} from "./plan.ts";

const always = (): boolean => true;
const isRandom = (plan: Plan): boolean => plan.kind === "random";
const hasWorkflow =
  (wanted: (workflow: Workflow, plan: Plan) => boolean) =>
  (plan: Plan): boolean =>
    plan.workflows.some((workflow) => wanted(workflow, plan));
const hasPart = (wanted: (part: Instruction) => boolean) =>
  hasWorkflow((workflow) => partsOf(workflow).some(wanted));
const strikes =
  (fault: Fault, ...boundaries: readonly string[]) =>
  (plan: Plan): boolean =>
    plan.strikes.some((strike) => strike.fault === fault && boundaries.includes(strike.boundary));
const isUndone = (plan: Plan): boolean =>
  plan.kind === "sweep" && plan.workflows[0]?.ending !== "returns";
const isCancelled = (plan: Plan): boolean =>
  plan.kind === "sweep" && plan.workflows[0]?.ending === "hangs";
const hasRacer = (wanted: (racer: Racer) => boolean) =>
  hasPart((part) => part.kind === "loop" && part.racers.some(wanted));
const hasLoops = (plan: Plan): boolean => plan.kind === "loops";
const isRetried = (plan: Plan): boolean => plan.kind === "retries";
/** Whether a worker is killed in a broken step that has a compensation. */
const hasDoubt = hasWorkflow((workflow, plan) =>
  partsOf(workflow).some(
    (part) =>
      part.kind === "step" &&
      part.work === "broken" &&
      part.compensation !== undefined &&
      strikes("kill-worker", `leaving ${part.name}`)(plan),
  ),
);

/** Bugs that the simulation must find, at least one for each promise of the model. */
export const mutants: readonly Mutant<Plan>[] = [
  // A workflow ends exactly once.
  mutant(
    "lost-wake-up",
    "a signal that crosses the report of a suspension wakes nobody",
    isRandom,
    ['flow.sequence > sequence ? "waiting" : "sleeping"', '"sleeping"'],
  ),
  mutant("no-alarm", "a sleeping job is never woken by its time", always, [
    "0)) this.journals.wake(id);",
    "0));",
  ]),
  mutant("keeps-slot", "a suspended run keeps the slot of its worker", isRandom, [
    "token: this.#token, sequence });\n    this.#release?.();",
    "token: this.#token, sequence });",
  ]),
  mutant("ends-twice", "a job is shown as ended before it compensates", isUndone, [
    'const fresh = { state: "waiting", atMs: now,',
    'const fresh = { state: "completed", atMs: now,',
  ]),
  mutant(
    "resume-uses-attempt",
    "each resume counts as an attempt",
    (plan) => plan.strikes.length === 0,
    ["job.flow?.isResuming ? job.attempt : job.attempt + 1", "job.attempt + 1"],
  ),

  // No recorded step runs again, and its transaction commits once.
  mutant("no-load", "a run does not read the records of earlier runs", always, [
    "await journal.load();",
    "journal.refresh();",
  ]),
  mutant(
    "unfenced-record",
    "a run that has lost its job can still record a step",
    (plan) =>
      plan.strikes.some(({ fault }) => fault === "deafen-worker" || fault === "pause-worker"),
    [
      "job === undefined || job.token !== token || job.worker !== worker) return [",
      "job === undefined) return [",
    ],
  ),
  mutant(
    "record-after-commit",
    "a step is recorded after its transaction, and not with it",
    strikes("kill-worker", "leaving reserve", "leaving print"),
    ["return [call(queue, commitStep, { id, token, change })];", "return [];"],
    ["attempt.committed = output;", ""],
  ),
  mutant("unstable-key", "the idempotency key differs from run to run", always, [
    "journalNumber: this.#assignment.journal,",
    "journalNumber: token,",
  ]),
  mutant(
    "extra-attempt",
    "a step gets one attempt too many",
    hasPart((part) => part.kind === "step" && part.work === "fails"),
    [
      "retryDelayMs(plan.settings, attempt.number, random)",
      "retryDelayMs(plan.settings, attempt.number - 1, random)",
    ],
  ),

  // Waits, signals and races.
  mutant(
    "other-winner",
    "a resumed run gets the outcomes in another order",
    hasPart(({ kind }) => kind === "race"),
    ["record.sequence < next.record.sequence", "record.sequence > next.record.sequence"],
  ),
  mutant("short-sleep", "a sleep ends after half of its time", always, [
    "now + change.dueInMs",
    "now + Math.floor(change.dueInMs / 2)",
  ]),
  mutant("early-signal-lost", "a wait ignores the signals that came before it", isRandom, [
    'if (isWaiting && kind === "signal") this.#open(id, name);',
    'if (isWaiting && kind === "signal" && step.dueAt === 0) this.#open(id, name);',
  ]),
  mutant(
    "signal-twice",
    "an early signal is given to every wait",
    isRandom,
    [
      "const [key, { value }] = early;\n      this.#table.delete(key);",
      "const [key, { value }] = early;",
    ],
    ["signals: signals - 1, bytes: bytes - value.byteLength", ""],
  ),

  // Loops over races.
  mutant("loser-swallows", "an abandoned wait does not give its signal back", hasLoops, [
    "this.#keepSignal(id, target, arrival, output);",
    "",
  ]),
  mutant("loser-settles", "a wait that has lost a race still gets its signal", hasLoops, [
    'return this.interestIn(name) !== "awaited";',
    'return this.interestIn(name) === "none";',
  ]),
  mutant(
    "label-hides-loss",
    "a wait that enters a race through then() does not notice that it has lost",
    hasRacer(({ isLabelled }) => isLabelled),
    ['reaction.derived.interest === "lost"', "false"],
  ),
  mutant("returned-signal-last", "a signal that is given back loses its place", hasLoops, [
    "this.#keepSignal(id, target, arrival, output);",
    "this.#keepSignal(id, target, this.#context.nextToken(), output);",
  ]),
  mutant(
    "reused-wait-overtakes",
    "a wait that is used in every race wins against earlier signals",
    hasRacer(({ use }) => use !== "fresh"),
    ["overtakenWaits: 256,", "overtakenWaits: 0,"],
  ),
  mutant(
    "hasty-signal",
    "a run hands out a signal while a new wait may still find an earlier one",
    hasRacer(({ use }) => use !== "fresh"),
    ['if (kind === "signal" && isOpening) return true;', ""],
  ),
  mutant(
    "undo-takes-other-path",
    "the run that compensates settles waits that are not awaited",
    hasRacer(({ use }) => use !== "fresh"),
    ["? recorded() : never();", "? recorded().finally(() => {}) : never();"],
  ),

  // Retries of dead letters.
  mutant("retry-repeats-steps", "a retry runs the completed steps again", isRetried, [
    "if (startsOver(job)) {",
    "if (job.flow.ending === null) {",
  ]),
  mutant("retry-keeps-failure", "a retry does not run the failed step again", isRetried, [
    "if (!hasAttempts(step.kind)) continue;",
    'if (step.kind !== "compensation") continue;',
  ]),
  mutant("retry-keeps-attempts", "a retry does not give a step its attempts back", isRetried, [
    "endedAt: 0, attempts: 0 } as const;",
    "endedAt: 0 } as const;",
  ]),
  mutant("retry-repeats-caught", "a retry runs a step whose failure was caught", isRetried, [
    "this.#unhandled = [];\n",
    "",
  ]),
  mutant("retry-skips-failed-child", "a retry leaves out the child that has failed", isRetried, [
    'if (step.kind === "child") this.#store(journal, name, step, { ...step, attempts: 0 });',
    "",
  ]),
  mutant(
    "retry-skips-cancelled-child",
    "a retry leaves out the children that were cancelled with their parent",
    isRetried,
    ["this.#host.journals.abandonChild(job, name);", ";"],
  ),
  mutant("retried-child-forgets", "a child that is retried loses its steps", isRetried, [
    "if (startsOver(job)) {",
    "if (startsOver(job) || job.flow.hasParent) {",
  ]),
  mutant("retry-builds-on-undone", "a retry goes on from steps that were undone", isRetried, [
    "flow.ending === null && flow.hasUndone;",
    "false;",
  ]),
  mutant("retry-keeps-keys", "a job that starts over keeps its idempotency keys", isRetried, [
    "journalNumber: this.#assignment.journal,",
    "journalNumber: 0,",
  ]),
  mutant("retry-skips-undo", "a retry starts over although a compensation has failed", isRetried, [
    "flow.ending === null && flow.hasUndone;",
    "flow.hasUndone;",
  ]),

  // Steps in doubt, and refused children.
  mutant("error-ends-doubt", "an ordinary error ends the doubt about a step", hasDoubt, [
    "...(attempt.isInDoubt && !isPermanent(thrown) && { isInDoubt: true }),",
    "",
  ]),
  mutant("retry-leaves-doubt", "a retry does not finish a step that is in doubt", hasDoubt, [
    '"compensation" && !step.isInDoubt) continue;',
    '"compensation") continue;',
  ]),
  mutant(
    "refusal-forgotten",
    "a child that was refused starts beside its fallback in a later run",
    hasWorkflow(
      ({ instructions, ending }) =>
        ending === "returns" && instructions.some(({ kind }) => kind === "squatted"),
    ),
    ["this.#refusals.set(error, change);", ""],
  ),

  // No parent waits for ever.
  mutant(
    "removed-child",
    "the parent of a removed child waits for ever",
    hasWorkflow(
      ({ parent, intervention }) => parent !== undefined && intervention?.kind === "remove",
    ),
    ['this.family.gone(job, "removed");', ";"],
  ),
  mutant(
    "failed-child",
    "the parent of a dead letter waits for ever",
    hasWorkflow(({ parent, ending }) => parent !== undefined && ending === "throws"),
    [
      "if (hasEnded(job.state)) this.family.ended(job);",
      'if (job.state === "completed") this.family.ended(job);',
    ],
  ),
  mutant(
    "cancelled-as-failed",
    "a parent takes a cancelled child for a dead letter",
    hasWorkflow(
      ({ parent, intervention }) => parent !== undefined && intervention?.kind === "cancel",
    ),
    ['cancelled: "JOB_CANCELLED",', 'cancelled: "JOB_FAILED",'],
  ),
  mutant(
    "orphans",
    "the children of a cancelled parent go on",
    hasWorkflow(({ parent, ending }) => parent !== undefined && ending === "hangs"),
    ["this.family.cancelChildren(job);", ";"],
  ),
  mutant("cancels-on-success", "a parent that completes cancels its children", isRandom, [
    'if (after.state !== "completed") this.family',
    "this.family",
  ]),

  // Compensations.
  mutant("undo-forwards", "compensations run in the order of their steps", isUndone, [
    "placeOf(b) - placeOf(a)",
    "placeOf(a) - placeOf(b)",
  ]),
  mutant("cancel-undoes-nothing", "a cancelled job runs no compensations", isCancelled, [
    '(state !== "failed" && state !== "cancelled")',
    'state !== "failed"',
  ]),
  mutant(
    "added-step-blocks-undo",
    "a step that a release has added hides the compensations after it",
    strikes("deploy", "entering undo:ship"),
    ["const skip = this.#skips.shift();", "const skip = undefined;"],
  ),
  mutant("refusal-blocks-undo", "a refused child hides the compensations after it", isUndone, [
    "if (this.#refusals.size > 0) this.#storeRefusals();",
    "",
  ]),

  // Keys, and what is left behind.
  mutant(
    "sleeper-frees-key",
    "a job gives up its key while it sleeps",
    ({ workflows }) => workflows.filter(({ key }) => key !== undefined).length > 1,
    [
      "job.holdsKey && !hasEnded(job.state);",
      'job.holdsKey && !hasEnded(job.state) && job.state !== "sleeping";',
    ],
  ),
  mutant("journal-stays", "the records of a job outlive it", always, [
    "this.journals.discard(job);",
    "",
  ]),
  mutant("link-stays", "the link of a child to its parent outlives both", always, [
    "this.#table.delete(parentKey(job.order));",
    ";",
  ]),
];
