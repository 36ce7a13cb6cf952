import type { KeyspaceClient } from "../../client/client.ts";
import { decodeKey } from "../../engine/encoding/key-format.ts";
import { type Call, type CollectionRef, call } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import { hideStack } from "../error-stack.ts";
import { decodeJobId, encodeJobId } from "../queue/job-format.ts";
import { unstoredResultError } from "../queue/unstored-result.ts";
import { childJob } from "./children.ts";
import { StepValues } from "./define-signal.ts";
import { isListRecord } from "./list-records.ts";
import { decodeChild } from "./operations/family-layout.ts";
import type { StepRecord } from "./operations/step-layout.ts";
import { listSteps, type StepPage } from "./operations/step-operations.ts";
import type { JobStep } from "./step-api.ts";

/** Reads the steps and waits of a job, in the order in which they were first stored. */
export async function readTimeline(
  client: KeyspaceClient,
  queue: CollectionRef,
  id: string,
  earlier: boolean,
  signal: AbortSignal | undefined,
): Promise<JobStep[]> {
  const key = encodeJobId(id);
  const records: (readonly [Key, StepRecord])[] = [];
  let last: StepPage | undefined;
  for (let start: Key | undefined = ""; start !== undefined; start = last.next) {
    const reading: Call<StepPage | null> = call(queue, listSteps, { id: key, start, earlier });
    const page = await client.run(reading, { signal });
    if (page === null) return [];
    // The job was replaced or restarted between two pages.
    if (
      last !== undefined &&
      (page.stepLog !== last.stepLog || page.generation !== last.generation)
    ) {
      return readTimeline(client, queue, id, earlier, signal);
    }
    records.push(...stepsOf(page));
    last = page;
  }
  const results = new StepValues(queue.name, "result of a step");
  return records
    .sort(([, a], [, b]) => a.number - b.number)
    .map(([name, record]) => {
      const step = describeStep(
        timelineName(name, record),
        record,
        earlier || last?.hasEnded === true,
      );
      if (record.state === "failed") return step;
      if (record.kind === "child" && record.target !== null) {
        const child = decodeChild(record.target);
        const unstored = unstoredResultError(
          child.queue.name,
          decodeJobId(child.id),
          record.output,
        );
        if (unstored !== undefined) return { ...step, unreadable: unstored.message };
        if (child.queue.codec !== results.codecId) return step;
      }
      try {
        return { ...step, result: results.decode(record.output, id) };
      } catch (error) {
        return { ...step, unreadable: String(error) };
      }
    })
    .map(hideStack);
}

/** Reads as many steps of a job as one read returns, without their results, for a list of many jobs. */
export async function sampleTimeline(
  client: KeyspaceClient,
  queue: CollectionRef,
  id: string,
  signal: AbortSignal,
): Promise<{ readonly steps: JobStep[]; readonly isCut: boolean }> {
  const query = { id: encodeJobId(id), start: "", earlier: false };
  const page = await client.run(call(queue, listSteps, query), { signal });
  if (page === null) return { steps: [], isCut: false };
  const steps = stepsOf(page).map(([name, record]) =>
    describeStep(timelineName(name, record), record, page.hasEnded),
  );
  return { steps: steps.map(hideStack), isCut: page.next !== undefined };
}

function stepsOf({ records }: StepPage): StepPage["records"] {
  return records.filter(([name]) => !isListRecord(name));
}

/** The name under which a record is listed. A signal that no wait has received has only the name of its definition. */
function timelineName(key: Key, { signals }: StepRecord): string {
  const name = decodeKey(key);
  return typeof name === "string" ? name : signals.join("");
}

function describeStep(name: string, record: StepRecord, hasJobEnded: boolean): JobStep {
  const { kind, startedAt, endedAt, dueAt, target, signals } = record;
  const state = record.state === "waiting" && hasJobEnded ? "abandoned" : record.state;
  return {
    name,
    kind,
    state,
    startedAt: new Date(startedAt),
    endedAt: endedAt > 0 ? new Date(endedAt) : undefined,
    dueAt: state === "waiting" && dueAt > 0 ? new Date(dueAt) : undefined,
    attempts: kind === "signal" || kind === "child" ? 0 : record.attempts,
    result: undefined,
    error: record.error || undefined,
    ...(kind === "signal" && { signals }),
    ...(target !== null && { child: childJob(target) }),
  };
}
