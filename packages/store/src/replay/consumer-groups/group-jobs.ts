import { isMosaikError } from "@mosaik/primitives";
import { checkOptions, waitOptions } from "@mosaik/primitives/internal";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import type { Job, JobOrId } from "../../jobs/queue/job.ts";
import { checkState, type JobFilter, sourceOf } from "../../jobs/queue/job-filter.ts";
import { idOfJob, type JobFormat } from "../../jobs/queue/job-format.ts";
import type { JobPage, PageQuery } from "../../jobs/queue/operations/reads/listing.ts";
import type { JobState } from "../../jobs/queue/operations/records/job-record.ts";
import type { RemovedJob } from "../../jobs/queue/operations/transitions/managing.ts";
import { Queue } from "../../jobs/queue-handle.ts";
import { discardEventsOfKey } from "./discard-key.ts";
import { getGroupEvent, readGroupPage } from "./operations/key-listing.ts";

/**
 * The events of a consumer group as jobs whose ids are their offsets, for tools. Most events have no job record, so a
 * filter with a key and {@link get} also cover the events that run or wait in the log. Below level 3, they read only the
 * records, and a change by key is refused.
 */
export class GroupJobs extends Queue<unknown, unknown> {
  readonly #client: KeyspaceClient;
  readonly #group: CollectionRef;
  readonly #format: JobFormat<unknown, unknown>;

  constructor(client: KeyspaceClient, group: CollectionRef, format: JobFormat<unknown, unknown>) {
    super(client, group, format, { settings: {}, rules: {} });
    this.#client = client;
    this.#group = group;
    this.#format = format;
  }

  override async get(job: JobOrId, options?: WaitOptions): Promise<Job<unknown> | undefined> {
    const stored = await super.get(job, options);
    const id = idOfJob(job);
    if (stored !== undefined || !/^(0|[1-9]\d{0,14})$/.test(id)) return stored;
    const event = await this.#client
      .run(call(this.#group, getGroupEvent, Number(id)), options)
      .catch(ifUnsupported(() => undefined));
    return event && this.#format.job(event);
  }

  /** A group keeps no record of a cancelled event, so with a key this is a removal that spares the dead letters. */
  override async cancelMany(
    jobs: Iterable<string> | JobFilter,
    options?: WaitOptions,
  ): Promise<number> {
    checkOptions("cancelMany()", options, waitOptions);
    const key = wholeKeyIn("cancelMany()", jobs, undefined);
    if (key === undefined) return await super.cancelMany(jobs, options);
    const selection = { key, sparesDeadLetters: true };
    return (await discardEventsOfKey(this.#client, this.#group, selection, options)).length;
  }

  override async removeMany(
    jobs: Iterable<string> | JobFilter,
    options?: WaitOptions & { readonly ifState?: JobState | undefined },
  ): Promise<RemovedJob[]> {
    checkOptions("removeMany()", options, { ifState: true, ...waitOptions });
    if (options?.ifState !== undefined) checkState(options.ifState);
    const key = wholeKeyIn("removeMany()", jobs, options?.ifState);
    if (key === undefined) return await super.removeMany(jobs, options);
    const selection = { key, sparesDeadLetters: false };
    const removed = await discardEventsOfKey(this.#client, this.#group, selection, options);
    return removed.map(({ offset, state }) => ({
      id: String(offset),
      state,
      hadSuccessor: false,
      signals: 0,
      hadStepsToUndo: false,
    }));
  }

  /** @internal */
  protected override readPage(query: PageQuery, options: WaitOptions): Promise<JobPage> {
    const readRecords = () => super.readPage(query, options);
    if (query.sources[0]?.kind !== "key") return readRecords();
    return this.#client
      .run(call(this.#group, readGroupPage, query), { signal: options.signal })
      .catch(ifUnsupported(readRecords));
  }
}

function ifUnsupported<Result>(fallback: () => Result): (error: unknown) => Result {
  return (error) => {
    if (isMosaikError(error, "UNSUPPORTED")) return fallback();
    throw error;
  };
}

/**
 * The key of a filter that selects a key in any state, or `undefined` if all selected jobs have records.
 *
 * @throws `RangeError` if it selects only the waiting or the running events of a key.
 */
function wholeKeyIn(
  owner: string,
  jobs: Iterable<string> | JobFilter,
  ifState: JobState | undefined,
): Key | undefined {
  if (typeof jobs !== "object" || jobs === null || Symbol.iterator in jobs) return undefined;
  const source = sourceOf(owner, jobs);
  if (source.kind !== "key") return undefined;
  const state = ifState ?? source.state;
  if (state === undefined) return source.key;
  if (state !== "waiting" && state !== "running") return undefined;
  throw new RangeError(
    `${owner} cannot select only the ${state} events of a key in a consumer group; leave out the state, or pass the ids of those that the group has come to`,
  );
}
