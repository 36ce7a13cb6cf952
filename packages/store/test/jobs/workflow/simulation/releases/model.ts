// What an application may expect of its workflows through deploys and rollbacks. It never looks at a job's stored list.
import type { JobStatus } from "../../../../../src/jobs/index.ts";
import { lossesMax } from "../model.ts";
import { isCareless, pairs, partsOf, type Release } from "./release.ts";

/** What a handler has seen. */
export type Sighting =
  | { readonly kind: "started" }
  | { readonly kind: "asked"; readonly name: string; readonly answer: boolean }
  /** The handler has called `run.step`, which asks for that step even if the run ends before it begins. */
  | { readonly kind: "called"; readonly name: string }
  /** The function of a step was called, and has had its effect. */
  | {
      readonly kind: "began";
      readonly name: string;
      readonly effect: string;
      readonly place: number;
      /** Whether an answer of `run.has` has led to it. */
      readonly isGuarded: boolean;
      readonly idempotencyKey: string;
      /** The answers that the run had got when it called `run.step`. */
      readonly answers: Readonly<Record<string, boolean>>;
    }
  /** A step or a sleep has resolved, so it has a record. */
  | {
      readonly kind: "finished";
      readonly name: string;
      readonly effect: string;
      readonly place: number;
    };

type Entry = Sighting & { readonly release: Release; readonly token: number };

/** Everything that has happened to one job. */
export interface JobJournal {
  readonly id: string;
  readonly entries: Entry[];
  /** How often the workload has killed a worker in one of its steps. */
  crashes: number;
  /** The job as it was last read. Its result is the number of the release that has completed it. */
  status: JobStatus<number> | undefined;
}

export function hasEnded({ status }: JobJournal): boolean {
  return status?.state === "completed" || status?.state === "failed";
}

/** The releases whose list the job may have stored: those that have run it until its first step began. */
function foundersOf({ entries }: JobJournal): Release[] {
  const first = entries.findIndex(({ kind }) => kind === "began");
  return entries.slice(0, first === -1 ? undefined : first + 1).map(({ release }) => release);
}

/**
 * Whether a release may decline a job: if the job has run or asked for a step that the release lacks, or if its list
 * lacks a step of a release that is older or careless. So unchanged code, and a release that follows the guide, run
 * every job of their own and of earlier releases.
 */
export function mayDecline(release: Release, job: JobJournal): boolean {
  const isUnlisted = (entry: Entry): boolean =>
    entry.kind !== "started" &&
    (entry.kind !== "asked" || entry.answer) &&
    !release.steps.includes(entry.name);
  const lacksStep = (founder: Release): boolean =>
    (founder.number > release.number || isCareless(release)) &&
    release.steps.some((name) => !founder.steps.includes(name));
  return job.entries.some(isUnlisted) || foundersOf(job).some(lacksStep);
}

/** All promises that were broken for a job. `isOver` says that it has had the time to end. */
export function* checkJob(
  job: JobJournal,
  releases: readonly Release[],
  isOver: boolean,
): Generator<string> {
  yield* checkRepetitions(job);
  yield* checkAnswers(job);
  yield* checkOrder(job);
  const { state, result = -1, losses = 0, error, declineReason } = job.status ?? {};
  const last = releases[result];
  if (last !== undefined) yield* checkEnd(job, last, releases);
  else if (isOver && !(state === "failed" && losses >= lossesMax))
    yield `never completes: it is ${state}, because of ${declineReason ?? error}`;
}

/** An interrupted step may run again with its key, and a finished step never does, under whichever name. */
function* checkRepetitions({ entries }: JobJournal): Generator<string> {
  for (const [at, entry] of entries.entries()) {
    if (entry.kind !== "began") continue;
    const isRepeated = (earlier: Entry): boolean =>
      earlier.kind === "began"
        ? earlier.effect === entry.effect && earlier.idempotencyKey !== entry.idempotencyKey
        : // A run that has lost its job may not know that yet.
          earlier.kind === "finished" &&
          earlier.effect === entry.effect &&
          earlier.token <= entry.token;
    if (entries.slice(0, at).some(isRepeated))
      yield `has the effect "${entry.effect}" twice, the second time as "${entry.name}"`;
  }
}

/** An answer on which a step has relied never changes, unless a careless release calls that step without asking. */
function* checkAnswers({ entries }: JobJournal): Generator<string> {
  const relied = new Map<string, boolean>();
  for (const entry of entries) {
    if (entry.kind === "called" && isCareless(entry.release) && relied.get(entry.name) === false)
      relied.delete(entry.name);
    if (entry.kind !== "began") continue;
    for (const [name, answer] of Object.entries(entry.answers)) {
      if (relied.get(name) === !answer) yield `has got both answers for "${name}"`;
      relied.set(name, answer);
    }
  }
}

/** A step does not run in a job that is past it, unless the job lists it and the handler has not asked. */
function* checkOrder(job: JobJournal): Generator<string> {
  const founders = foundersOf(job);
  for (const [at, entry] of job.entries.entries()) {
    if (entry.kind !== "began") continue;
    if (!entry.isGuarded && founders.some(({ steps }) => steps.includes(entry.name))) continue;
    const isLater = (earlier: Entry): boolean =>
      earlier.kind === "finished" && earlier.place > entry.place && earlier.token <= entry.token;
    if (job.entries.slice(0, at).some(isLater))
      yield `has run "${entry.name}", although it was past it`;
  }
}

/** A completed job has ended on a release with all its steps, and has left nothing half done. */
function* checkEnd(
  { entries }: JobJournal,
  last: Release,
  releases: readonly Release[],
): Generator<string> {
  const needed = entries.flatMap((entry) => {
    if (entry.kind === "finished") return entry.name;
    return entry.kind === "began"
      ? Object.keys(entry.answers).filter((name) => entry.answers[name])
      : [];
  });
  for (const name of new Set(needed))
    if (!last.steps.includes(name))
      yield `has run or asked for "${name}", but has ended on release ${last.number}, which lacks it`;

  const effects = new Set(entries.flatMap((entry) => (entry.kind === "began" ? entry.effect : [])));
  for (const [first, second] of pairs)
    if (effects.has(first) !== effects.has(second))
      yield `has only one of "${first}" and "${second}"`;
  const [common = [], ...others] = releases.map((release) =>
    partsOf(release).flatMap((part) => (part.kind === "step" ? part.effect : [])),
  );
  for (const effect of common) {
    const isOptional = pairs.some((pair) => pair.some((one) => one === effect));
    if (!isOptional && others.every((list) => list.includes(effect)) && !effects.has(effect))
      yield `has completed without "${effect}"`;
  }
}
