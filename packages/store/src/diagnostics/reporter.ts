import type { Discovery } from "@mosaik/discovery";
import { every } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { KeyspaceClient } from "../client/client.ts";
import { metricsIntervalMs } from "../config.ts";
import type { KeyspaceMember } from "../data-node/member.ts";
import { unlessEngineFails } from "../engine/engine.ts";
import type { Call } from "../engine/operation.ts";
import { need } from "../engine/rights.ts";
import {
  addJobCall,
  changeQueue,
  describeJobs,
  restartWorkflow,
  signalCall,
} from "../jobs/queue/diagnostics.ts";
import { schedulePage } from "../jobs/schedule/operations.ts";
import { noNextMs, schedulesCollection, unplannedMs } from "../jobs/schedule/record-operations.ts";
import { describeSteps } from "../jobs/workflow/diagnostics.ts";
import { leasesCollection } from "../lock/lease-operations.ts";
import type { DataNodeStatus } from "../wire.ts";
import { browseLimits } from "./limits.ts";
import { keyspaceMetrics } from "./metrics.ts";
import { QueueSurvey } from "./queue-survey.ts";
import {
  AddJobAction,
  ChangeQueueAction,
  type DataNodeReport,
  DataNodeSection,
  JobsSection,
  RestartJobAction,
  SignalJobAction,
  StepsSection,
} from "./sections.ts";

/** What the diagnostics need from their data node. */
export interface ReportedNode extends Pick<KeyspaceMember, "group" | "machine" | "capacity"> {
  /** The number of clients that are linked to it, and of their watches. */
  readonly load: { readonly clients: number; readonly watches: number };
  status(): Omit<DataNodeStatus, "areWatchesCurrent">;
}

/** Publishes the diagnostics sections, the actions and the metrics of a data node. */
export class Reporter implements Disposable {
  readonly #context: ServiceContext;
  readonly #node: ReportedNode;
  readonly #registered: Disposable[];
  readonly #stopMeasuring: () => void;
  readonly #queues: QueueSurvey;
  /** The labels of the schedules at the last measurement. A gauge cannot be removed, only set to zero. */
  readonly #schedules: string[] = [];

  constructor(context: ServiceContext, discovery: Discovery, node: ReportedNode) {
    this.#context = context;
    this.#node = node;
    const { diagnostics } = context;
    // An action writes like any client, so it is checked in the same way and is applied at most once.
    const write = async (calls: readonly Call[]) => {
      const client = new KeyspaceClient(context, discovery);
      try {
        return await client.write(calls);
      } finally {
        await client.close();
      }
    };
    const run = async <Output>(one: Call<Output>): Promise<Output> =>
      (await write([one])).outputs[0] as Output; // the operation's layout has decoded it
    // The jobs of a consumer group are events, which only the grants on its log may reach.
    const grantToRead = ({ queue }: { readonly queue: string }) =>
      need({ name: queue, kind: "queue" }, "read").anyOf[0];
    this.#stopMeasuring = every(context.clock, metricsIntervalMs, () =>
      unlessEngineFails(() => this.#measure()),
    );
    this.#queues = new QueueSurvey(context, node);
    this.#registered = [
      this.#queues,
      diagnostics.addSection(DataNodeSection, () => this.#report()),
      diagnostics.addSection(
        JobsSection,
        (query) => describeJobs(node.machine, query),
        grantToRead,
      ),
      diagnostics.addSection(
        StepsSection,
        (query) => describeSteps(node.machine, node.status().now, query),
        grantToRead,
      ),
      diagnostics.addAction(AddJobAction, async (input) => {
        const [added] = (await write([addJobCall(node.machine, input)])).outputs;
        return { isNew: Array.isArray(added) && !("original" in added[0]) };
      }),
      diagnostics.addAction(SignalJobAction, async (input) => {
        const [isSent] = (await write([signalCall(node.machine, input)])).outputs;
        return { isSent: isSent === true };
      }),
      diagnostics.addAction(ChangeQueueAction, (input) => changeQueue(node.machine, input, run)),
      diagnostics.addAction(RestartJobAction, (input) => restartWorkflow(node.machine, input, run)),
    ];
  }

  [Symbol.dispose](): void {
    this.#stopMeasuring();
    for (const registered of this.#registered.splice(0)) registered[Symbol.dispose]();
  }

  #report(): DataNodeReport {
    const { group, machine, load } = this.#node;
    const { problem, isDurable, origin, epoch, version, now } = this.#node.status();
    const { role, members } = group.status.value;
    const isVoter = members.some(({ id, voting }) => id === group.me && voting);
    const [collections, entries, bytes] = machine.store.totals;
    const { quota } = machine;
    const [smallest] = machine.head.quota.capacities;
    const troubled = unlessEngineFails(() => this.#queues.troubled()) ?? [];
    return {
      group: group.id,
      role: role === "leader" ? "leader" : isVoter ? "voter" : "spare",
      ...(problem !== undefined && { problem: problem.slice(0, browseLimits.textLength) }),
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
      ...(troubled.length > 0 && { troubledQueues: troubled }),
    };
  }

  #measureSchedules(): void {
    const { meter } = this.#context;
    const set = (label: string, lastMs = 0, nextMs = 0) => {
      meter.gauge(keyspaceMetrics.scheduleLast, label).set(lastMs / 1_000);
      meter.gauge(keyspaceMetrics.scheduleNext, label).set(nextMs / 1_000);
    };
    for (const label of this.#schedules.splice(0)) set(label);
    const { schedules } = schedulePage(this.#node.machine.view(schedulesCollection), {});
    for (const { queue, name, lastMs, nextMs } of schedules) {
      const label = queue === "" ? name : `${queue}/${name}`;
      set(label, lastMs ?? 0, nextMs === unplannedMs || nextMs === noNextMs ? 0 : nextMs);
      this.#schedules.push(label);
    }
  }

  #measure(): void {
    this.#measureSchedules();
    const { meter } = this.#context;
    const report = this.#report();
    for (const name of ["collections", "entries", "bytes", "leases", "clients", "watches"] as const)
      meter.gauge(keyspaceMetrics[name]).set(report[name]);
    if (report.quota !== undefined) {
      meter.gauge(keyspaceMetrics.quotaUsed).set(report.quota.usedBytes);
      meter.gauge(keyspaceMetrics.quota).set(report.quota.limitBytes);
    }
  }
}
