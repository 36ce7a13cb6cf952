import type { MeterScope } from "@mosaik/primitives";
import { every } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { metricsIntervalMs } from "../../config.ts";
import { unlessEngineFails } from "../../engine/engine.ts";
import { leasesCollection } from "../../engine/lock/lease-operations.ts";
import { defaultSpace } from "../../engine/spaces/names.ts";
import type { DataNodeStatus } from "../../engine/wire.ts";
import { schedulePage } from "../../jobs/schedule/operations.ts";
import {
  noNextMs,
  schedulesCollection,
  unplannedMs,
} from "../../jobs/schedule/record-operations.ts";
import type { KeyspaceMember } from "../data-node/member.ts";
import { reportLimits } from "./limits.ts";
import { keyspaceMetrics } from "./metrics.ts";
import { QueueSurvey } from "./queue-survey.ts";
import type { DataNodeReport } from "./sections.ts";

/** What the diagnostics need from their data node. */
export interface ReportedNode
  extends Pick<KeyspaceMember, "space" | "group" | "machine" | "capacity"> {
  /** The number of clients that are linked to it, and of their watches. */
  readonly load: { readonly clients: number; readonly watches: number };
  status(): Omit<DataNodeStatus, "areWatchesCurrent">;
}

/** Describes one space of a data node, and publishes its metrics. */
export class Reporter implements Disposable {
  readonly #context: ServiceContext;
  readonly #node: ReportedNode;
  readonly #stopMeasuring: () => void;
  readonly #queues: QueueSurvey;
  /** Owns the gauges of the last measurement. */
  #meter: MeterScope;

  constructor(context: ServiceContext, node: ReportedNode) {
    this.#context = context;
    this.#node = node;
    this.#meter = context.meter.scope();
    this.#stopMeasuring = every(context.clock, metricsIntervalMs, () =>
      unlessEngineFails(() => this.#measure()),
    );
    this.#queues = new QueueSurvey(context, node);
  }

  [Symbol.dispose](): void {
    this.#stopMeasuring();
    this.#queues[Symbol.dispose]();
    // The space may have moved to another data node, and must not be counted twice.
    this.#meter[Symbol.dispose]();
  }

  report(): DataNodeReport {
    const { group, machine, load } = this.#node;
    const { problem, isDurable, origin, epoch, version, now } = this.#node.status();
    const { lastMoves } = machine.head.pastMoves;
    const { role, members } = group.status.value;
    const isVoter = members.some(({ id, voting }) => id === group.me && voting);
    const { collections, entries, bytes } = machine.store.inventory.totals;
    const { quota } = machine;
    const { move } = machine.head;
    const [smallest] = machine.head.quota.capacities;
    const troubled = unlessEngineFails(() => this.#queues.troubled()) ?? [];
    return {
      space: this.#node.space,
      group: group.id,
      role: role === "leader" ? "leader" : isVoter ? "voter" : "spare",
      ...(problem !== undefined && { problem: problem.slice(0, reportLimits.textLength) }),
      ...(lastMoves.length > 0 && { lastMoves: [...lastMoves] }),
      durable: isDurable,
      origin,
      epoch,
      version,
      now,
      ...load,
      collections,
      entries,
      bytes,
      leases: unlessEngineFails(() => machine.view(leasesCollection).count()) ?? 0,
      ...(smallest && {
        quota: {
          usedBytes: quota.usedBytes,
          limitBytes: smallest.bytes,
          setBy: smallest.peer,
          capacityBytes: this.#node.capacity.bytes,
          level: quota.level,
          areJobsHeld: quota.exceeds(1),
        },
      }),
      ...(move !== null && { move }),
      ...(troubled.length > 0 && { troubledQueues: troubled }),
    };
  }

  #measureSchedules(meter: MeterScope): void {
    // The name of a queue is unique in the network, but two spaces may each have a schedule of the same name.
    const prefix = this.#node.space === defaultSpace ? "" : `${this.#node.space}:`;
    const { schedules } = schedulePage(this.#node.machine.view(schedulesCollection), {});
    for (const { queue, name, lastMs, nextMs } of schedules) {
      const label = queue === "" ? `${prefix}${name}` : `${queue}/${name}`;
      const plannedMs = nextMs === unplannedMs || nextMs === noNextMs ? 0 : nextMs;
      meter.gauge(keyspaceMetrics.scheduleLast, label).set((lastMs ?? 0) / 1_000);
      meter.gauge(keyspaceMetrics.scheduleNext, label).set(plannedMs / 1_000);
    }
  }

  #measure(): void {
    // Gauges that are not set again end with the previous measurement.
    using _previous = this.#meter;
    const meter = this.#context.meter.scope();
    this.#meter = meter;
    this.#measureSchedules(meter);
    const report = this.report();
    const space = report.space === defaultSpace ? "" : report.space;
    for (const name of ["collections", "entries", "bytes", "leases", "clients", "watches"] as const)
      meter.gauge(keyspaceMetrics[name], space).set(report[name]);
    if (report.quota !== undefined) {
      meter.gauge(keyspaceMetrics.quotaUsed, space).set(report.quota.usedBytes);
      meter.gauge(keyspaceMetrics.quota, space).set(report.quota.limitBytes);
    }
  }
}
