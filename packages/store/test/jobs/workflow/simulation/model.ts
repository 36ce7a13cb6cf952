// What workflows promise, stated over the journal of a seed. Nothing here looks inside the queue.
import { isCalm } from "@mosaik/simulator";
import { stepAttempts } from "./handler.ts";
import { type Execution, isEnd, type Journal, type SentSignal } from "./journal.ts";
import { type Plan, partsOf, roundName, type StepCall, undoName, type Workflow } from "./plan.ts";

/** The number of lost runs that makes a job a dead letter. */
export const lossesMax = 5;
/** The clock of the key space may lag by this much when a wait begins, in milliseconds. */
const clockSlackMs = 50;

/** All promises that were broken in a seed without retries. */
export function checkJournal(journal: Journal, plan: Plan): string[] {
  const checks = [
    checkEnd,
    checkReplay,
    checkSteps,
    checkWaits,
    checkLoops,
    checkSignals,
    checkCrowding,
    checkChildren,
    checkCompensations,
  ];
  return [
    ...plan.workflows.flatMap((workflow) =>
      checks
        .flatMap((check) => [...check(workflow, journal)])
        .map((problem) => `workflow ${workflow.serial} ${problem}`),
    ),
    ...checkIdempotencyKeys(journal),
    ...checkKeys(journal, plan),
    ...journal.violations,
  ];
}

/** The steps of a workflow, including those in branches. */
export const stepsOf = (workflow: Workflow): StepCall[] =>
  partsOf(workflow).filter((part) => part.kind === "step");

/** Whether the application or the end of its parent may have cancelled a workflow. */
function mayBeCancelled({ serial, parent }: Workflow, journal: Journal): boolean {
  if (journal.interventions.has(serial)) return true;
  return parent !== undefined && journal.endOf(parent)?.job?.state !== "completed";
}

/** The execution whose result a step or a compensation has recorded, as far as anybody has seen. */
function recordedOf(serial: number, name: string, journal: Journal): Execution | undefined {
  const listed = journal.timelines.get(serial)?.find((entry) => entry.name === name)?.result;
  const result = journal.observationsOf(serial, name)[0]?.outcome ?? listed;
  return typeof result === "number" ? journal.executions[result] : undefined;
}

/** Whether the error of a job says that a step is in doubt. */
export function reportsDoubt(error: string | undefined, step: string): boolean {
  return error?.includes(`"${step}" (PermanentError: the step may have had an effect`) === true;
}

/** Each workflow ends exactly once, in the way that its code and the application have asked for. */
function* checkEnd(workflow: Workflow, journal: Journal): Generator<string> {
  const { serial, ending, intervention } = workflow;
  const changes = journal.changesOf(serial);
  if (changes.length === 0) return;
  if (new Set(changes.map(({ id }) => id)).size > 1) yield "was started twice";
  const end = changes.find(isEnd);
  if (end === undefined) return yield `never ends: it is ${changes.at(-1)?.job?.state}`;
  const later = changes.slice(changes.indexOf(end) + 1).find(({ job }) => job !== undefined);
  if (later !== undefined) yield `is ${later.job?.state} after it has ended`;
  const { job } = end;
  if (job === undefined) {
    if (intervention?.kind !== "remove") yield "is gone, although nobody has removed it";
    return;
  }
  if (job.state === "completed") {
    if (ending !== "returns" || !journal.endings.has(serial) || job.result !== serial)
      yield "is completed, although its handler has not returned";
    if (journal.cancelled.has(serial)) yield "is completed, although it was cancelled";
  }
  if (job.state === "cancelled" && !mayBeCancelled(workflow, journal))
    yield "was cancelled by nobody";
  const hasFailedToUndo = stepsOf(workflow).some(
    ({ name, compensation }) =>
      compensation === "fails" && journal.executionsOf(serial, undoName(name)).length > 0,
  );
  // A step that is interrupted and then only throws stays in doubt. The interruption may precede its function.
  const mayBeInterrupted = journal.wasDisturbed(serial) || mayBeCancelled(workflow, journal);
  const isInDoubt =
    mayBeInterrupted &&
    stepsOf(workflow).some(({ name, work }) => work === "fails" && reportsDoubt(job.error, name));
  const isPlanned = ending !== "returns" && ending !== "hangs" && journal.endings.has(serial);
  if (
    job.state === "failed" &&
    !isPlanned &&
    !hasFailedToUndo &&
    !isInDoubt &&
    job.losses < lossesMax
  )
    yield `has failed with ${job.error}`;
  if (job.state === "cancelled" && hasFailedToUndo)
    yield "is no dead letter, although a compensation has failed";
  if (job.state !== "completed") return;
  const stumbles = journal.stumbles.filter((one) => one.serial === serial).length;
  if (
    !journal.wasDisturbed(serial) &&
    (job.failures > stumbles || job.losses > 0 || job.attempt > 1 + stumbles)
  )
    yield `has used up attempts by resuming: ${job.attempt} attempts, ${job.failures} failures, ${job.losses} losses`;
}

/** Every run gets the same from an instruction, be it a result, an error, a signal or the winner of a race. */
function* checkReplay(workflow: Workflow, journal: Journal): Generator<string> {
  for (const { kind, name } of partsOf(workflow)) {
    const outcomes = new Set(
      journal.observationsOf(workflow.serial, name).map(({ outcome }) => outcome),
    );
    if (outcomes.size > 1) yield `got both ${[...outcomes].join(" and ")} from the ${kind} ${name}`;
  }
}

/** No recorded step runs again, and a transaction commits if and only if its step is recorded. */
function* checkSteps(workflow: Workflow, journal: Journal): Generator<string> {
  const { serial } = workflow;
  const timeline = journal.timelines.get(serial);
  const functions = stepsOf(workflow).flatMap(({ name, work, compensation }) => [
    { name, work },
    ...(compensation ? [{ name: undoName(name), work: compensation }] : []),
  ]);
  for (const { name, work } of functions) {
    const executions = journal.executionsOf(serial, name);
    const recorded = recordedOf(serial, name, journal);
    const [seen] = journal.observationsOf(serial, name);
    // A run that has lost its job may not know it yet. So only the run that has recorded a step and later runs count.
    const again = executions.find(
      ({ token, number }) =>
        (recorded && token >= recorded.token && number > recorded.number) ||
        (seen && token >= seen.token && number >= seen.executions),
    );
    if (again !== undefined)
      yield `ran the recorded step ${name} again, as execution ${again.number}`;
    if (recorded !== undefined && executions.some(({ token }) => token > recorded.token))
      yield `has recorded ${name} from a run that had lost the job`;
    if (recorded !== undefined && !executions.includes(recorded))
      yield `got another step's result from ${name}`;
    if (executions.some(({ attempt }) => attempt > stepAttempts) && !name.startsWith(undoName("")))
      yield `has tried ${name} more than ${stepAttempts} times`;
    if (
      seen !== undefined &&
      work !== "transaction" &&
      (seen.outcome === "STEP_FAILED") !== (work === "fails")
    )
      yield `got ${seen.outcome} from the step ${name}, which is ${work}`;
    const listed = timeline?.find((entry) => entry.name === name);
    if (timeline && typeof seen?.outcome === "number" && listed?.result !== seen.outcome)
      yield `got ${seen.outcome} from ${name}, but its timeline has ${listed?.result}`;

    if (work !== "transaction") continue;
    const commits = journal.commits.filter((number) =>
      executions.some((one) => one.number === number),
    );
    if (commits.length > 1)
      yield `has committed the transaction of ${name} ${commits.length} times`;
    else if ((recorded !== undefined || timeline !== undefined) && commits[0] !== recorded?.number)
      yield `has recorded execution ${recorded?.number} of ${name}, but committed ${commits[0]}`;
  }
}

/** No wait ends early, a signal that came in time is not lost, and none is received twice. */
function* checkWaits(workflow: Workflow, journal: Journal): Generator<string> {
  const { serial } = workflow;
  const received = new Set<number>();
  for (const part of partsOf(workflow)) {
    if (part.kind !== "sleep" && part.kind !== "signal") continue;
    const { name } = part;
    const [seen] = journal.observationsOf(serial, name);
    const begun = journal.waits.find((wait) => wait.serial === serial && wait.name === name);
    if (seen === undefined || begun === undefined) continue;
    if (part.kind === "signal" && typeof seen.outcome === "number") {
      const sent = journal.signals[seen.outcome];
      if (sent?.serial !== serial || sent.signal !== part.signal)
        yield `got a wrong signal from ${name}`;
      if (received.has(seen.outcome)) yield `got the signal ${seen.outcome} twice`;
      received.add(seen.outcome);
      continue;
    }
    // A child has won the race.
    if (part.kind === "signal" && seen.outcome !== "timed out") continue;
    const ms = part.kind === "sleep" ? part.ms : (part.timeoutMs ?? Number.POSITIVE_INFINITY);
    // A new leader continues the clock of the key space from the last write, and then catches up.
    const isClockSteady = isCalm(journal.leaderFaults, begun.atMs, seen.atMs);
    const earliestMs = begun.atMs + (isClockSteady ? ms - clockSlackMs : 0);
    if (seen.atMs < earliestMs)
      yield `has waited only ${seen.atMs - begun.atMs} of ${ms} ms in ${name}`;
    const isMissed =
      part.kind === "signal" &&
      journal.signals.some(
        (sent) =>
          sent.serial === serial &&
          sent.signal === part.signal &&
          (sent.acknowledgedMs ?? earliestMs) < earliestMs,
      );
    if (isMissed) yield `has timed out in ${name}, although its signal came in time`;
  }
}

/**
 * A loop over races takes the same path in every run. It receives each signal once, and only after all signals that had
 * been accepted before that signal was sent. The last signal ends the loop, so none can be swallowed unnoticed.
 */
function* checkLoops({ serial, instructions }: Workflow, journal: Journal): Generator<string> {
  for (const loop of instructions.filter((one) => one.kind === "loop")) {
    const isOwn = (sent: SentSignal): boolean =>
      sent.serial === serial && loop.signals.includes(sent.signal);
    const received = new Set<number>();
    const hasWaited = journal.observationsOf(serial, roundName(loop, 0)).length > 0;
    const isKnown = loop.followsFailure && hasWaited && journal.timelines.has(serial);
    if (isKnown && recordedOf(serial, `${loop.name} slow`, journal) === undefined)
      yield `has waited in ${loop.name} without letting the slow step before it end`;
    for (let round = 0; ; round++) {
      const name = roundName(loop, round);
      const outcomes = new Set(journal.observationsOf(serial, name).map(({ outcome }) => outcome));
      const [outcome] = outcomes;
      if (outcome === undefined) break;
      if (outcomes.size > 1) yield `got both ${[...outcomes].join(" and ")} from the round ${name}`;
      if (typeof outcome !== "number") continue;
      const sent = journal.signals[outcome];
      if (sent === undefined || !isOwn(sent)) return yield `got a wrong signal in ${name}`;
      if (received.has(outcome)) yield `got the signal ${outcome} twice`;
      received.add(outcome);
      // The signals of a loop are sent one after the other. A call that has failed may take effect at any time.
      const missed = journal.signals.findIndex(
        (other, value) =>
          value < outcome &&
          isOwn(other) &&
          other.acknowledgedMs !== undefined &&
          !received.has(value),
      );
      if (missed >= 0)
        yield `got the signal ${outcome} in ${name}, but not yet the earlier signal ${missed}`;
    }
  }
}

/** Every accepted signal is listed once. If a completed job lists it as received, its handler has got it. */
function* checkSignals({ serial }: Workflow, journal: Journal): Generator<string> {
  const timeline = journal.timelines.get(serial);
  if (timeline === undefined) return;
  const isCompleted = journal.endOf(serial)?.job?.state === "completed";
  for (const [value, sent] of journal.signals.entries()) {
    if (sent.serial !== serial) continue;
    const listed = timeline.filter(({ kind, result }) => kind === "signal" && result === value);
    if (listed.length > 1 || (listed.length === 0 && sent.acknowledgedMs !== undefined))
      yield `lists the signal ${value} ${listed.length} times`;
    const [entry] = listed;
    if (!isCompleted || entry?.state !== "completed") continue;
    const seen = journal.observationsOf(serial, entry.name.replace(/ race$/, ""));
    if (seen[0]?.outcome !== value) yield `has swallowed the signal ${value} in ${entry.name}`;
  }
}

/** A wait that does not stand alone fails its job, unless another process has recorded a step, as after a deploy. */
function* checkCrowding(workflow: Workflow, journal: Journal): Generator<string> {
  const { serial, ending } = workflow;
  const job = journal.endOf(serial)?.job;
  if (ending !== "crowds" || job?.state !== "failed" || job.losses >= lossesMax) return;
  if (!job.error?.includes("run.race")) return yield `has failed with ${job.error}`;
  const recorded = stepsOf(workflow).flatMap(({ name }) => recordedOf(serial, name, journal) ?? []);
  const calls = journal.waits.filter((wait) => wait.serial === serial && wait.name === "crowd");
  if (!calls.some(({ process }) => recorded.every((step) => step.process === process)))
    yield "has failed instead of being declined, although another process had recorded a step";
}

/** A parent learns of the child that was started, and of the way in which that child has ended. */
function* checkChildren(workflow: Workflow, journal: Journal): Generator<string> {
  const parts = partsOf(workflow);
  const codes: Record<string, string> = { failed: "JOB_FAILED", cancelled: "JOB_CANCELLED" };
  for (const start of parts.filter((part) => part.kind === "start")) {
    const [started] = journal.observationsOf(workflow.serial, start.name);
    if (started !== undefined && started.outcome !== journal.changesOf(start.child)[0]?.id)
      yield `has started the child ${started.outcome}, which does not exist`;
    const end = journal.endOf(start.child);
    const wanted = end && (end.job ? (codes[end.job.state] ?? start.child) : "NOT_FOUND");
    for (const part of parts) {
      const [{ outcome } = {}] = journal.observationsOf(workflow.serial, part.name);
      const isWaited = part.kind === "child" && part.started === start.name;
      const isRival = part.kind === "signal" && part.rival === start.name;
      const hasWon = isRival && typeof outcome === "string" && outcome !== "timed out";
      if (outcome === undefined || !(isWaited || hasWon)) continue;
      if (outcome !== (hasWon ? String(wanted) : wanted))
        yield `got ${outcome} from its child ${start.child}, not ${wanted}`;
    }
  }
}

/** A workflow that fails or is cancelled undoes exactly its recorded steps, in reverse order, before it ends. */
function* checkCompensations(workflow: Workflow, journal: Journal): Generator<string> {
  const { serial, instructions } = workflow;
  const own = journal.executions.filter((execution) => execution.serial === serial);
  const undoings = own
    .filter(({ undoes }) => undoes !== undefined)
    .sort((a, b) => a.token - b.token || a.number - b.number);
  const end = journal.endOf(serial);
  const state = end?.job?.state;
  if (state === "completed" && undoings.length > 0)
    yield "is completed, although it has undone a step";
  if (state === "failed" && end?.job?.error?.includes("must stand alone")) {
    if (undoings.length > 0) yield "has undone a step because its wait was refused";
    return;
  }
  const [first] = undoings;
  const forward = own.find(
    ({ undoes, token, number }) =>
      undoes === undefined && first && token >= first.token && number > first.number,
  );
  if (forward !== undefined) yield `ran the step ${forward.name} while it was compensating`;

  // The branches of one instruction may have ended in any order, so they share a place.
  const places = undoings.map(({ name }) =>
    instructions.findIndex((one) =>
      ("branches" in one ? one.branches : [one]).some((part) => undoName(part.name) === name),
    ),
  );
  if (places.some((place, at) => place > (places[at - 1] ?? place)))
    yield `ran its compensations in the order ${undoings.map(({ name }) => name)}`;

  for (const { name, compensation } of stepsOf(workflow)) {
    if (compensation === undefined) continue;
    const recorded = recordedOf(serial, name, journal);
    const calls = journal.executionsOf(serial, undoName(name));
    const isKnown = recorded !== undefined || journal.timelines.has(serial);
    if (isKnown && calls.some(({ undoes }) => undoes !== recorded?.number))
      yield `has undone another result of ${name} than the recorded one`;
    if (end?.job === undefined || state === "completed" || end.job.losses >= lossesMax) continue;
    if (recorded === undefined) {
      const attempts = journal.executionsOf(serial, name).map(({ attempt }) => attempt);
      const wasInterrupted = new Set(attempts).size < attempts.length;
      if (wasInterrupted && journal.timelines.has(serial) && !reportsDoubt(end.job.error, name))
        yield `is ${state}, but does not say that the interrupted step ${name} was not undone`;
      continue;
    }
    const isUndone = calls.some(
      ({ attempt, atMs }) => atMs <= end.seenMs && (compensation !== "flaky" || attempt > 1),
    );
    if (!isUndone) yield `is ${state}, but has not undone ${name}`;
  }
}

/** All executions of a step have the same idempotency key, which no other step has. */
function* checkIdempotencyKeys({ executions }: Journal): Generator<string> {
  const stepOf = ({ serial, name }: Execution): string => `${name} of workflow ${serial}`;
  for (const execution of executions) {
    const isWrong = executions.some(
      (other) =>
        (stepOf(other) === stepOf(execution)) !==
        (other.idempotencyKey === execution.idempotencyKey),
    );
    if (isWrong)
      return yield `the idempotency key of ${stepOf(execution)} changes, or is not its own`;
  }
}

/** A workflow holds its key from its first run until it ends, also while it sleeps or compensates. */
function* checkKeys(journal: Journal, { workflows }: Plan): Generator<string> {
  let holder: number | undefined;
  for (const change of journal.changes) {
    if (workflows[change.serial]?.key === undefined) continue;
    if (isEnd(change) && holder === change.serial) holder = undefined;
    if (change.job?.state !== "running") continue;
    if (holder !== undefined && holder !== change.serial)
      yield `workflow ${change.serial} runs while workflow ${holder} holds its key`;
    holder = change.serial;
  }
}
