import type { Timer } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import {
  metricsIntervalMs,
  queueDeclinedMs,
  queueSurveyPauseMs,
  queueUnservedMs,
} from "../config.ts";
import { unlessEngineFails } from "../engine/engine.ts";
import type { KeyspaceMachine } from "../engine/machine.ts";
import { readDeclinedAge } from "../jobs/queue/operations/declining.ts";
import { jobStates } from "../jobs/queue/operations/job-record.ts";
import { type QueueStatus, readQueueHead } from "../jobs/queue/operations/queue-head.ts";
import { describeCollections } from "./collections.ts";
import { browseLimits } from "./limits.ts";
import { queueMetrics } from "./metrics.ts";
import type { CollectionReport, DataNodeReport } from "./sections.ts";

type Trouble = NonNullable<DataNodeReport["troubledQueues"]>[number];

interface SurveyedNode {
  readonly machine: KeyspaceMachine;
  status(): { readonly now: number };
}

/** The names that one pass over all queues has noted. Both sets are bounded. */
class Round {
  readonly measured = new Set<string>();
  readonly troubled = new Set<string>();
}

/** Goes through the queues again and again, a page at a time, to update their gauges and to find those in trouble. */
export class QueueSurvey implements Disposable {
  readonly #context: ServiceContext;
  readonly #node: SurveyedNode;
  #timer: Timer;
  #previous = new Round();
  #current = new Round();

  constructor(context: ServiceContext, node: SurveyedNode) {
    this.#context = context;
    this.#node = node;
    this.#timer = context.clock.after(metricsIntervalMs, () => this.#step(""));
  }

  [Symbol.dispose](): void {
    this.#timer.cancel();
  }

  /** The queues that need attention now. A queue beyond the first page is included once a round has noticed it. */
  troubled(): Trouble[] {
    const noticed = new Set([...this.#previous.troubled, ...this.#current.troubled]);
    const pages = [this.#page(""), ...Array.from(noticed, (name) => this.#page(name, 1))];
    const queues = pages.flatMap((page) => page.collections);
    return [...new Map(queues.map((queue) => [queue.name, queue])).values()]
      .flatMap((queue) => this.#troubleOf(queue) ?? [])
      .slice(0, browseLimits.troubledQueues);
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
    for (const report of collections) {
      if (troubled.size < browseLimits.troubledQueues && this.#troubleOf(report))
        troubled.add(report.name);
      if (measured.size >= browseLimits.measuredQueues) continue;
      measured.add(report.name);
      this.#setGauges(report.name, report.queue);
    }
    if (next !== undefined) return next;
    // A gauge cannot be removed, so the gauges of a dropped queue are set to zero.
    for (const name of this.#previous.measured)
      if (!measured.has(name)) this.#setGauges(name, undefined);
    this.#previous = this.#current;
    this.#current = new Round();
    return undefined;
  }

  #page(start: string, limit: number = browseLimits.surveyedQueues) {
    const { now } = this.#node.status();
    return describeCollections(this.#node.machine, now, { start, limit, onlyQueues: true });
  }

  #troubleOf(report: CollectionReport): Trouble | undefined {
    const { name, queue } = report;
    if (queue === undefined) return undefined;
    // Handlers often need a moment to stop, and workers are away during a deployment.
    const table = this.#node.machine.view(report);
    const stuck = readQueueHead(table).longStuck;
    const isUnserved =
      queue.workers === 0 && queue.mode !== "paused" && queue.oldestWaitingMs >= queueUnservedMs;
    const unserved = isUnserved ? queue.counts.waiting : 0;
    const deadLetters = queue.counts.failed;
    // During a rolling deployment, jobs are declined for a moment on their way to a new worker.
    const isDeclining = readDeclinedAge(table, this.#node.status().now) >= queueDeclinedMs;
    const declined = isDeclining ? queue.counts.declined : 0;
    const isTroubled = deadLetters + stuck + unserved + declined > 0;
    return isTroubled ? { name, deadLetters, stuck, unserved, declined } : undefined;
  }

  #setGauges(name: string, status: QueueStatus | undefined): void {
    const { meter } = this.#context;
    for (const state of jobStates)
      meter.gauge(queueMetrics[state], name).set(status?.counts[state] ?? 0);
    meter.gauge(queueMetrics.workers, name).set(status?.workers ?? 0);
    meter.gauge(queueMetrics.stuck, name).set(status?.stuck ?? 0);
    meter.gauge(queueMetrics.oldestWaiting, name).set((status?.oldestWaitingMs ?? 0) / 1_000);
  }
}
