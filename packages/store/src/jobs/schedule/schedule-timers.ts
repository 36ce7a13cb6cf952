import { createLogger, type Logger } from "@mosaik/primitives";
import { invariant, TokenBucket } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import {
  movePollMs,
  scheduleBatch,
  scheduleLateMs,
  scheduleLogLines,
  scheduleRetryMs,
  scheduleRewindMs,
} from "../../config.ts";
import type { LoggedChange } from "../../engine/change-log.ts";
import type { KeyspaceMachine } from "../../engine/machine.ts";
import { call, type WriteOperation } from "../../engine/operation.ts";
import { encodeWrite } from "../../engine/requests.ts";
import {
  boundsUnder,
  counterKey,
  counterKeyBytes,
  type Key,
  prefixRange,
  type Range,
  type ReadonlyTable,
  readCounter,
  take,
} from "../../engine/table.ts";
import { fireSchedule, sweepSchedules } from "./firing-operations.ts";
import { advanceSchedule } from "./operations.ts";
import {
  isDropped,
  readSchedule,
  type StoredSchedule,
  scheduleId,
  scheduleKeys,
  schedulesCollection,
} from "./record-operations.ts";
import { describeSchedule, SchedulePlan, type ScheduleStep } from "./schedule-plan.ts";

/** A write that the leader makes for a schedule. */
export interface ScheduleWrite {
  readonly write: Uint8Array;
  /** The warning to log if the write is refused. */
  readonly ifRefused: string;
}

/** Where the id of a schedule begins in a key of either index. */
const idOffset = scheduleKeys.next.length + counterKeyBytes;

/**
 * Tells the leader when the schedules of queues are due. It finds them in the stored indexes, a
 * batch at a time, and keeps nothing in memory for any of them.
 */
export class ScheduleTimers {
  /** The log for single schedules. It omits lines if there are many, and the next line says how many. */
  readonly log: Logger;
  readonly #context: ServiceContext;
  #machine: KeyspaceMachine | undefined;
  /** No schedule is due before this agreed wall-clock time. It is 0 if it has to be looked up. */
  #earliestMs = 0;
  /** The part of the index that has not had its turn in the current round. */
  #round: Range | undefined;
  #isClockBehind = false;

  constructor(context: ServiceContext) {
    this.#context = context;
    const { clock, log } = context;
    const lines = new TokenBucket({ ...scheduleLogLines, nowMs: clock.monotonic() });
    let omitted = 0;
    this.log = createLogger((level, _name, message, facts) => {
      if (lines.take(clock.monotonic())) {
        log[level](message, omitted === 0 ? facts : { ...facts, omitted });
        omitted = 0;
      } else omitted++;
    });
  }

  /** Starts again with the records of a machine. */
  load(machine: KeyspaceMachine): void {
    this.#machine = machine;
    this.#earliestMs = 0;
  }

  follow({ collection }: LoggedChange): void {
    if (collection.name === schedulesCollection.name) this.#earliestMs = 0;
  }

  /** How long the leader may wait before it calls {@link due}, in milliseconds. */
  waitMs(wallMs: number): number {
    return this.#earliestMs - wallMs;
  }

  /** A batch of the writes that are due at an agreed wall-clock time. They stay due until they are applied. */
  due(wallMs: number): ScheduleWrite[] {
    invariant(this.#machine !== undefined, "a leader has a machine");
    const table = this.#machine.view(schedulesCollection);
    const [first] = table.scan(prefixRange(scheduleKeys.next));
    this.#earliestMs = first
      ? readCounter(first[0], scheduleKeys.next.length)
      : Number.POSITIVE_INFINITY;
    this.#warnIfClockIsBehind(table, wallMs);

    const { clock } = this.#context;
    const deadlineMs = clock.monotonic() + scheduleBatch.ms;
    const writes: ScheduleWrite[] = [];
    let bytes = 0;
    let hasSkipped = false;
    for (const record of this.#dueRecords(table, wallMs)) {
      if (isDropped(table, record)) continue;
      if (this.#machine.moves.isFrozen(record.queue)) {
        hasSkipped = true;
        continue;
      }
      writes.push(...this.#writesFor(record, wallMs));
      bytes += record.valueBytes;
      if (bytes >= scheduleBatch.bytes || clock.monotonic() >= deadlineMs) break;
    }
    // The schedules of a frozen queue stay due, and must not keep the leader busy.
    if (hasSkipped && writes.length === 0) this.#earliestMs = wallMs + movePollMs;
    const [sweep] = table.scan(prefixRange(scheduleKeys.sweep));
    if (sweep)
      writes.unshift(
        writeOf(sweepSchedules, null, "the schedules of a dropped queue cannot be removed"),
      );
    return writes;
  }

  #warnIfClockIsBehind(table: ReadonlyTable, wallMs: number): void {
    const start = counterKey(wallMs + scheduleLateMs);
    const end = counterKey(wallMs + scheduleRewindMs);
    const [waiting] = table.scan(boundsUnder(scheduleKeys.done, { start, end }));
    if (waiting && !this.#isClockBehind)
      this.#context.log.warn(
        "schedules of queues wait, because the clock was set back and no time may run twice",
      );
    this.#isClockBehind = waiting !== undefined;
  }

  *#dueRecords(table: ReadonlyTable, wallMs: number): Generator<StoredSchedule> {
    const batchOf = (range: Range) => take(table, range, scheduleBatch.count);
    const start = counterKey(wallMs + scheduleRewindMs + 1);
    const ahead = batchOf(boundsUnder(scheduleKeys.done, { start }));
    for (const [key] of ahead) yield indexedSchedule(table, key);
    if (ahead.length > 0 || this.#earliestMs > wallMs) return;

    let batch = this.#round ? batchOf(this.#round) : [];
    if (batch.length === 0) {
      this.#round = boundsUnder(scheduleKeys.next, { end: counterKey(wallMs + 1) });
      batch = batchOf(this.#round);
    }
    for (const [key] of batch) {
      const record = indexedSchedule(table, key);
      // The next batch leaves the other schedules of this time and queue to the next round. So a
      // million schedules that are due at once do not hold up those of other times and queues.
      const group = key.slice(0, idOffset) + scheduleId(record.queue);
      this.#round = { ...this.#round, start: prefixRange(group).end };
      yield record;
    }
  }

  #writesFor(record: StoredSchedule, wallMs: number): ScheduleWrite[] {
    const step = this.#stepOf(record, wallMs);
    if (step === undefined) return [];
    const { queue, name, version, lastMs } = record;
    const { atMs, progress } = step;
    const input = { id: scheduleId(queue, name), version, progress };
    const subject = describeSchedule(record);
    const stuck = `${subject} cannot advance`;
    if (atMs === undefined) return [writeOf(advanceSchedule, input, stuck)];
    return [
      writeOf(fireSchedule, input, `${subject} skips ${new Date(atMs).toISOString()}`),
      // After a successful run, this write finds a newer version and does nothing. If the run was
      // refused, the write skips that scheduled time, which would otherwise be retried forever.
      writeOf(advanceSchedule, { ...input, progress: { ...progress, lastMs } }, stuck),
    ];
  }

  #stepOf(record: StoredSchedule, wallMs: number): ScheduleStep | undefined {
    const { log } = this;
    try {
      return new SchedulePlan(record, log).stepAt(wallMs);
    } catch (error) {
      const message = `${describeSchedule(record)} does not run, because this data node cannot work out its times; upgrade Node.js here, or change the schedule`;
      log.error(message, { name: record.name, error });
      // It must leave the due part of both indexes. A later leader may know its time zone.
      const doneMs = Math.min(record.doneMs, wallMs);
      return { atMs: undefined, progress: { ...record, doneMs, nextMs: wallMs + scheduleRetryMs } };
    }
  }
}

function indexedSchedule(table: ReadonlyTable, indexKey: Key): StoredSchedule {
  const record = readSchedule(table, indexKey.slice(idOffset));
  invariant(record !== undefined, "the indexes list stored schedules");
  return record;
}

function writeOf<Input>(
  operation: WriteOperation<Input, unknown>,
  input: NoInfer<Input>,
  ifRefused: string,
): ScheduleWrite {
  return { write: encodeWrite([call(schedulesCollection, operation, input)]), ifRefused };
}
