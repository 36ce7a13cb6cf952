import type { Gauge, MeterScope, Metric, Timer } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import {
  metricsIntervalMs,
  queueDeclinedMs,
  queueSurveyPauseMs,
  queueUnservedMs,
  retentionUsedWarning,
} from "../../config.ts";
import { Budget } from "../../engine/budget.ts";
import { isEngineFailure, unlessEngineFails } from "../../engine/engine.ts";
import type { KeyspaceMachine } from "../../engine/machine.ts";
import type { CollectionRef } from "../../engine/operation.ts";
import { queueMetrics, removeWorkerMetrics } from "../../jobs/metrics.ts";
import { readStall } from "../../jobs/queue/operations/reads/stalls.ts";
import { jobStates } from "../../jobs/queue/operations/records/job-record.ts";
import { readQueueHead } from "../../jobs/queue/operations/records/queue-head.ts";
import { readDeclinedAge } from "../../jobs/queue/operations/transitions/declining.ts";
import {
  hasEventsToTake,
  reachedLimit,
  waitsForRoom,
} from "../../replay/consumer-groups/operations/feed.ts";
import { logLimits } from "../../replay/event-log/operations/limits.ts";
import { type CollectionReport, reportOf, reportOfRecord } from "../tools/operations.ts";
import { reportLimits } from "./limits.ts";
import { logMetrics } from "./metrics.ts";
import type { DataNodeReport } from "./sections.ts";

type Trouble = NonNullable<DataNodeReport["troubledQueues"]>[number];

interface SurveyedNode {
  readonly machine: KeyspaceMachine;
  status(): { readonly now: number };
}

/** A gauge, and the value that it is to have. */
type GaugeReading = readonly [gauge: Gauge, value: number];

/** What one pass over all queues has noted, by name. Both are bounded. */
class SurveyRound {
  /** The owner of the gauges of each name. */
  readonly measured = new Map<string, MeterScope>();
  troubled: readonly Trouble[] = [];
}

/**
 * Goes through the queues, event logs and consumer groups again and again, a page at a time, to update their gauges and
 * to find those in trouble.
 */
export class QueueSurvey implements Disposable {
  readonly #context: ServiceContext;
  readonly #node: SurveyedNode;
  #timer: Timer;
  #previous = new SurveyRound();
  #current = new SurveyRound();
  #hasWarnedOfGauges = false;

  constructor(context: ServiceContext, node: SurveyedNode) {
    this.#context = context;
    this.#node = node;
    this.#timer = context.clock.after(metricsIntervalMs, () => this.#step(""));
  }

  [Symbol.dispose](): void {
    this.#timer.cancel();
    for (const { measured } of [this.#previous, this.#current])
      for (const meter of measured.values()) meter[Symbol.dispose]();
  }

  /** The queues that need attention now. A queue beyond the first page is included once a round has noticed it. */
  troubled(): Trouble[] {
    const noticed = new Set(
      [...this.#previous.troubled, ...this.#current.troubled].map(({ name }) => name),
    );
    const pages = [this.#page(""), ...Array.from(noticed, (name) => this.#page(name, 1))];
    const queues = pages.flatMap((page) => page.collections);
    const distinct = [...new Map(queues.map((queue) => [queue.name, queue])).values()];
    return worstOf(distinct.flatMap((queue) => this.#troubleOf(queue) ?? []));
  }

  #step(start: string): void {
    const next = unlessEngineFails(() => this.#examine(start));
    const pauseMs = next === undefined ? metricsIntervalMs : queueSurveyPauseMs;
    this.#timer = this.#context.clock.after(pauseMs, () => this.#step(next ?? ""));
  }

  /** Examines a page, and returns the start of the next page unless the round is over. */
  #examine(start: string): string | undefined {
    const { collections, next } = this.#page(start);
    const { measured, troubled } = this.#current;
    const found = collections.flatMap((report) => this.#troubleOf(report) ?? []);
    this.#current.troubled = worstOf([...troubled, ...found]);
    for (const report of collections) {
      if (measured.size >= reportLimits.measuredQueues) {
        this.#warnOfGauges(report.name);
        break;
      }
      const meter = this.#context.meter.scope();
      for (const [gauge, value] of this.#readingsOf(report, meter)) gauge.set(value);
      // The name may have had another kind, with other gauges. A round that failed has begun again.
      for (const round of [this.#previous, this.#current])
        round.measured.get(report.name)?.[Symbol.dispose]();
      measured.set(report.name, meter);
    }
    if (next !== undefined) return next;
    for (const [name, meter] of this.#previous.measured) {
      meter[Symbol.dispose]();
      const exists = measured.has(name) || this.#page(name, 1).collections[0]?.name === name;
      if (!exists) removeWorkerMetrics(this.#context.meter, name);
    }
    this.#previous = this.#current;
    this.#current = new SurveyRound();
    return undefined;
  }

  #warnOfGauges(name: string): void {
    if (this.#hasWarnedOfGauges) return;
    this.#hasWarnedOfGauges = true;
    const message =
      `only the first ${reportLimits.measuredQueues} queues, event logs and consumer groups of a space have gauges, ` +
      `so alerts on them miss "${name}" and later names; the health verdict still covers those`;
    this.#context.log.warn(message, { name });
  }

  #page(start: string, limit: number = reportLimits.surveyedQueues) {
    const { machine } = this.#node;
    const context = {
      level: machine.level,
      now: this.#node.status().now,
      table: (ref: CollectionRef) => machine.view(ref),
    };
    const page = machine.store.list(
      { start, limit: limit + 1, onlyQueuesAndLogs: true },
      new Budget(),
    );
    const collections = page.slice(0, limit).map((collection) => {
      try {
        return reportOf(collection, context);
      } catch (error) {
        if (isEngineFailure(error)) throw error;
        return reportOfRecord(collection); // one damaged queue must not end the survey
      }
    });
    return { collections, next: page[limit]?.name };
  }

  #troubleOf(report: CollectionReport): Trouble | undefined {
    const { name, queue, group } = report;
    if (queue === undefined) return undefined;
    // Handlers often need a moment to stop, and workers are away during a deployment.
    const table = this.#node.machine.view({ ...report, kind: "queue" });
    const head = readQueueHead(table);
    const stuck = head.longStuck;
    // Most of the backlog of a group is still in its log.
    const waitedMs = group?.oldestMs ?? queue.oldestWaitingMs;
    const isUnserved =
      queue.workers === 0 && queue.mode !== "paused" && waitedMs >= queueUnservedMs;
    const unserved = isUnserved ? (group?.lag ?? queue.counts.waiting) : 0;
    const deadLetters = queue.counts.failed;
    // During a rolling deployment, jobs are declined for a moment on their way to a new worker.
    const isDeclining = readDeclinedAge(table, this.#node.status().now) >= queueDeclinedMs;
    const declined = isDeclining ? queue.counts.declined : 0;
    const isAtRisk = (group?.retentionUsed ?? 0) >= retentionUsedWarning;
    const { machine } = this.#node;
    const context = { level: machine.level, table: (ref: CollectionRef) => machine.view(ref) };
    // Among thousands of failing events, some retry is always running, but its end will not let the group go on.
    const { running, delayed, declined: declinedJobs } = queue.counts;
    const mostlyWaits = group !== undefined && (running === 0 || running < delayed + declinedJobs);
    const isOutOfRoom = mostlyWaits && waitsForRoom(head, machine.quota, context);
    const isServed = queue.workers > 0 && queue.mode !== "paused";
    const mayBeHeldUp = mostlyWaits && isServed && waitedMs >= queueUnservedMs;
    const limit = mayBeHeldUp ? reachedLimit(head, context) : undefined;
    const hasSupply = !isOutOfRoom && hasEventsToTake(head, context);
    const stall = readStall(table, this.#node.status().now, { waitedMs, hasSupply });
    const trouble = {
      name,
      deadLetters,
      stuck,
      unserved,
      declined,
      ...(stall && { stall }),
      ...(group && { isAtRisk, isOutOfRoom, isAtLimit: limit !== undefined, group }),
      ...(limit && { limit: { name: limit, value: logLimits[limit] } }),
    };
    return deadLetters > 0 || isUrgent(trouble) ? trouble : undefined;
  }

  #readingsOf(
    { name, size, bytes, queue, log, group }: CollectionReport,
    meter: MeterScope,
  ): GaugeReading[] {
    const gauge = (metric: Metric & { kind: "gauge"; label: string }) => meter.gauge(metric, name);
    if (log !== undefined) {
      return [
        [gauge(logMetrics.events), size],
        [gauge(logMetrics.bytes), bytes],
        [gauge(logMetrics.nextOffset), log.nextOffset],
        [gauge(logMetrics.missingItems), log.missingItems ?? 0],
      ];
    }
    if (group !== undefined) {
      return [
        [gauge(logMetrics.lag), group.lag],
        [gauge(logMetrics.oldest), group.oldestMs / 1_000],
        [gauge(logMetrics.missed), group.missed],
        [gauge(logMetrics.deadLetters), group.deadLetters],
        [gauge(logMetrics.workers), group.workers],
      ];
    }
    if (queue === undefined) return [];
    return [
      ...jobStates.map((state) => [gauge(queueMetrics[state]), queue.counts[state]] as const),
      [gauge(queueMetrics.workers), queue.workers],
      [gauge(queueMetrics.stuck), queue.stuck],
      [gauge(queueMetrics.oldestWaiting), queue.oldestWaitingMs / 1_000],
    ];
  }
}

/** Whether more is wrong than that there are dead letters. */
function isUrgent(trouble: Trouble): boolean {
  const { stuck, unserved, declined, stall, isAtRisk, isOutOfRoom, isAtLimit, group } = trouble;
  return Boolean(
    stuck + unserved + declined > 0 ||
      stall ||
      isAtRisk ||
      isOutOfRoom ||
      isAtLimit ||
      group?.isOvertaken,
  );
}

/** As many troubles as a report holds. Dead letters raise no alarm, so they must not crowd out what does. */
function worstOf(troubles: readonly Trouble[]): Trouble[] {
  return troubles
    .toSorted((a, b) => Number(isUrgent(b)) - Number(isUrgent(a)))
    .slice(0, reportLimits.troubledQueues);
}
