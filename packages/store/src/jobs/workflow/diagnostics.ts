import { type Infer, superjsonCodec } from "@mosaik/primitives";
import { findCollection } from "../../diagnostics/collections.ts";
import { browseLimits } from "../../diagnostics/limits.ts";
import type { StepsSection, TimelineRow } from "../../diagnostics/sections.ts";
import { valueText } from "../../diagnostics/values.ts";
import { decodeKey, encodeKey } from "../../encoding/key-format.ts";
import type { KeyspaceMachine } from "../../engine/machine.ts";
import type { CollectionRef } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import { hasEnded } from "../queue/operations/job-record.ts";
import { readJob } from "../queue/operations/reading.ts";
import { decodeChild } from "./operations/family-layout.ts";
import { readEarlierRecords, readStepRecords, type StepRecord } from "./operations/step-layout.ts";
import { timelineName } from "./timeline.ts";

/** A page of the timeline of a job. A job that does not exist has no steps. */
export function describeSteps(
  machine: KeyspaceMachine,
  nowMs: number,
  query: Infer<typeof StepsSection.query>,
): Infer<typeof StepsSection.value> {
  const empty = { steps: [], total: 0, keptSignals: 0, restarts: 0, nowMs };
  const queue = findCollection(machine, query.queue);
  if (queue?.kind !== "queue") return empty;
  const table = machine.view(queue);
  const stored = readJob(table, encodeKey(query.id));
  if (stored === undefined) return empty;
  const job = stored.record;
  const isOver = query.earlier === true || hasEnded(job.state);
  const listed = query.earlier ? readEarlierRecords(table, job, "") : readStepRecords(table, job);

  // Records are stored by name. Their numbers only grow, so a page keeps its steps while the job continues.
  const records = [...listed].sort(([, a], [, b]) => a.number - b.number);
  const steps: TimelineRow[] = [];
  let length = 0;
  let at = Number(query.start ?? "");
  for (; steps.length < browseLimits.rows && length < browseLimits.pageLength; at++) {
    const entry = records[at];
    if (entry === undefined) break;
    const [name, record] = entry;
    // Nothing tells when the job had ended before it was restarted.
    const jobEndedAt = query.earlier ? record.startedAt : job.atMs;
    const step = reportOf(queue, name, record, isOver ? jobEndedAt : undefined);
    steps.push(step);
    length += JSON.stringify(step).length;
  }
  // A signal goes to the newest wait, because an older wait may have lost a race.
  const awaited = records.findLast(
    ([, { kind, state }]) => kind === "signal" && state === "waiting",
  );
  const awaitedSignal = isOver || awaited === undefined ? undefined : awaited[1].signals[0];
  return {
    steps,
    total: records.length,
    keptSignals: job.flow?.signals ?? 0,
    restarts: job.flow?.generation ?? 0,
    nowMs,
    ...(awaitedSignal !== undefined && { awaitedSignal }),
    ...(at < records.length && { next: String(at) }),
  };
}

/** `jobEndedAt` is given if the job has ended, which ends all its waits. */
function reportOf(
  queue: CollectionRef,
  name: Key,
  record: StepRecord,
  jobEndedAt: number | undefined,
): TimelineRow {
  const { kind, startedAt, dueAt, attempts, error } = record;
  const isOpen = record.state === "waiting";
  const state = isOpen && jobEndedAt !== undefined ? "abandoned" : record.state;
  const endedAtMs = isOpen ? jobEndedAt : record.endedAt || startedAt;
  const child = kind === "child" && record.target !== null ? decodeChild(record.target) : undefined;
  return {
    name: timelineName(name, record),
    kind,
    state,
    startedAtMs: startedAt,
    attempts: kind === "step" || kind === "compensation" ? attempts : 0,
    ...(endedAtMs !== undefined && { endedAtMs }),
    ...(state === "waiting" && dueAt > 0 && { untilMs: dueAt }),
    ...(kind === "signal" && { signals: [...record.signals] }),
    ...(child !== undefined && {
      child: { queue: child.queue.name, id: String(decodeKey(child.id)) },
    }),
    // The result of a child uses the codec of the child's queue. All other results use superjson.
    ...resultOf(child?.queue ?? { ...queue, codec: superjsonCodec.id }, record),
    ...(error !== "" && { error }),
  };
}

function resultOf(
  encoding: CollectionRef,
  { kind, state, output }: StepRecord,
): Pick<TimelineRow, "result" | "shown"> {
  // The output of a failed step is its error.
  if ((state === "failed" && kind !== "signal") || output === null || output.byteLength === 0)
    return {};
  const { value, shown } = valueText(encoding, output);
  return { ...(value !== undefined && { result: value }), ...(shown !== undefined && { shown }) };
}
