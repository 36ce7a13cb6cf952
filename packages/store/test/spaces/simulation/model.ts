// What a move promises, stated over what the programs have seen. Nothing here looks inside a data node.
import { isCalm, overlaps, type Simulation } from "@mosaik/simulator";
import { checkLinearizable, registerModel } from "@mosaik/testing";
import type { Observer } from "./observer.ts";
import { registers, type Tenant, type Token, type Write } from "./tenant.ts";

/** How far the time of a space may be from the true time: the skew of good clocks, plus a message's delay. */
const timeToleranceMs = 150;
export const tickEveryMs = 1_000;

/** What a tenant holds in the end. */
export interface FinalState {
  readonly count: number;
  readonly line: readonly string[];
  readonly events: readonly string[];
}

/** Each register is linearizable, and the numbers that must rise do so. It holds at any time. */
export function* checkHistories(sim: Simulation, tenant: Tenant): Generator<string> {
  for (const key of registers) {
    const verdict = checkLinearizable(registerModel(0), tenant.histories[key]);
    if (verdict.state === "undecided") sim.count("undecidedHistories");
    if (verdict.state === "violated")
      yield `no order explains the register "${key}", up to ${JSON.stringify(verdict.stuckAt)}`;
  }
  yield* checkRising("count", tenant.counts);
  yield* checkRising("token of the lock", tenant.lockTokens);
  const added = new Map(tenant.writes.jobs.map((write) => [write.value, write]));
  // A job gets its token after it was added. Of a scheduled job, nothing is known here.
  const tokens = tenant.runs.map((run) => ({ ...run, askedAt: added.get(run.id)?.calledAt ?? 0 }));
  yield* checkRising("token of a job", tokens);
}

/** A number that was asked for after another had been received is higher, and no number is given twice. */
function* checkRising(what: string, tokens: readonly Token[]): Generator<string> {
  for (const [at, later] of tokens.entries()) {
    const earlier = tokens
      .slice(0, at)
      .find(
        (one) => one.token === later.token || (one.at < later.askedAt && one.token > later.token),
      );
    if (earlier !== undefined)
      yield `the ${what} has not risen from ${JSON.stringify(earlier)} to ${JSON.stringify(later)}`;
  }
}

/** Nothing is lost, applied twice or out of order, and offsets stay. */
export function* checkWrites({ writes, counts }: Tenant, end: FinalState): Generator<string> {
  yield* checkSequence("line", writes.line, end.line);
  yield* checkSequence("log", writes.log, end.events);
  for (const { value, offset } of writes.log) {
    if (offset !== undefined && end.events[offset] !== value)
      yield `the event ${value} was given the offset ${offset}, and has ${end.events.indexOf(value)}`;
  }
  const unknown = writes.count.filter(({ outcome }) => outcome === "unknown").length;
  if (end.count < counts.length || end.count > counts.length + unknown)
    yield `the count is ${end.count} after ${counts.length} acknowledged and ${unknown} unknown increments`;
}

/** A list or a log has each acknowledged value once and in order, and none that has failed. */
export function* checkSequence(
  name: string,
  writes: readonly Write[],
  values: readonly string[],
): Generator<string> {
  const applied: (Write & { readonly place: number })[] = [];
  for (const write of writes) {
    const { value, outcome, writer, calledAt } = write;
    const place = values.indexOf(value);
    if (place !== values.lastIndexOf(value)) yield `${value} is in the ${name} twice`;
    if (place < 0 && outcome === "ok") yield `${value} was acknowledged, but is not in the ${name}`;
    if (place >= 0 && outcome === "failed") yield `${value} has failed, but is in the ${name}`;
    if (place < 0) continue;
    // A call that has given up may still take effect at any later time.
    const overtaken = applied.find(
      (earlier) =>
        earlier.place > place &&
        earlier.outcome === "ok" &&
        (earlier.writer === writer || earlier.returnedAt < calledAt),
    );
    if (overtaken !== undefined) yield `${value} has overtaken ${overtaken.value} in the ${name}`;
    applied.push({ ...write, place });
  }
}

/** TTLs, delays and schedules fire once and not early. `epochMs` is the date at which the run began. */
export function* checkTimers(
  sim: Simulation,
  { writes, runs }: Tenant,
  observer: Observer,
  epochMs: number,
): Generator<string> {
  const isEarly = ({ calledAt, afterMs = 0 }: Write, at: number): boolean =>
    at < calledAt + afterMs - timeToleranceMs && !overlaps(sim.timeUnknown, calledAt, at);
  for (const write of writes.cache) {
    const at = observer.expiredAt.get(write.value);
    if (at === undefined) continue;
    if (write.outcome === "failed") yield `${write.value} has failed, but was in the cache`;
    if (isEarly(write, at)) yield `an entry expired at ${at}: ${JSON.stringify(write)}`;
  }

  const runsById = Map.groupBy(runs, ({ id }) => id);
  for (const write of writes.jobs) {
    const [first] = runsById.get(write.value) ?? [];
    if (first === undefined) {
      if (write.outcome === "ok") yield `the job ${write.value} has never run`;
    } else if (write.outcome === "failed") yield `adding ${write.value} has failed, but it has run`;
    else if (isEarly(write, first.at)) yield `a job ran at ${first.at}: ${JSON.stringify(write)}`;
  }

  const ticks = [...runsById].filter(([id]) => id.startsWith("tick@"));
  const times = ticks.map(([id]) => Date.parse(id.slice("tick@".length)) - epochMs);
  for (const [at, [id, [first]]] of ticks.entries()) {
    if ((first?.at ?? 0) < (times[at] ?? 0) - timeToleranceMs) yield `${id} ran at ${first?.at}`;
  }

  // In a calm cluster, only a move that does not wait for a job makes it run again, and the schedule is never far behind.
  const faults = sim.faultsExceptCalmMoves;
  for (const [id, own] of runsById) {
    const [first] = own.filter(({ isAborted }) => !isAborted).slice(0, -1);
    if (first === undefined || !isCalm(faults, first.at, own.at(-1)?.at ?? first.at)) continue;
    if (!overlaps(sim.faults, first.at, first.at + 1_000))
      yield `the job ${id} has run ${own.length} times, although there was no fault`;
  }
  const sorted = times.toSorted((a, b) => a - b);
  for (const [at, time] of sorted.entries()) {
    const previous = sorted[at - 1] ?? time;
    const missed = (time - previous) / tickEveryMs - 1;
    // A fault can take the runs of a job until a later job has run.
    const nextRanAt = ticks[times.indexOf(time)]?.[1][0]?.at ?? time;
    if (missed > 0 && isCalm(faults, previous, nextRanAt))
      yield `the schedule has missed ${missed} times, although there was no fault after ${previous}`;
  }
}
