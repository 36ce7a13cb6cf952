import type { NamedQueue } from "@mosaik/store/internal";
import type { JobFilter } from "mosaik";
import { selectCause } from "./failure-causes.ts";

const jobsPerPage = 25;
/** How many jobs are read at once when only some of them have the wanted cause. */
const jobsPerSearch = 256;

/**
 * Reads a page of jobs with the starts of its neighbours. A start has the number of the jobs before the page, and the
 * cursor of the last of them. It is empty for the first page.
 */
export async function browseJobs(
  queue: NamedQueue,
  filter: JobFilter,
  { start, reverse, signal }: { start: string; reverse: boolean; signal: AbortSignal },
) {
  const [, index = "0", cursor] = /^(\d{1,15})-(\w+)$/.exec(start) ?? [];
  const skipped = Number(index);
  const [page, before] = await Promise.all([
    readJobs(queue, filter, { cursor, reverse, signal }),
    cursor === undefined
      ? undefined
      : readJobs(queue, filter, { cursor, reverse: !reverse, signal }),
  ]);
  const isSecond = before?.cursor === undefined || before.jobs.length === 0;
  const previous = isSecond ? "" : `${Math.max(0, skipped - before.jobs.length)}-${before.cursor}`;
  return {
    jobs: page.jobs,
    skipped,
    previous: before && previous,
    next: page.cursor && `${skipped + page.jobs.length}-${page.cursor}`,
  };
}

async function readJobs(
  queue: NamedQueue,
  filter: JobFilter,
  options: { cursor: string | undefined; reverse: boolean; signal: AbortSignal },
) {
  if (!("failure" in filter) || !filter.failure.includes("."))
    return queue.page(filter, { ...options, limit: jobsPerPage });
  const { failure, matches } = selectCause(filter.failure);
  const jobs = [];
  let { cursor } = options;
  do {
    const read = (limit: number) => queue.page({ failure }, { ...options, cursor, limit });
    let page = await read(jobsPerSearch);
    const [last, surplus] = page.jobs.filter(matches).slice(jobsPerPage - jobs.length - 1);
    // Paging back needs the cursor of exactly the last job, which only a read that ends there gives.
    if (last !== undefined && (surplus ?? page.cursor) !== undefined)
      page = await read(page.jobs.indexOf(last) + 1);
    jobs.push(...page.jobs.filter(matches));
    cursor = page.cursor;
  } while (cursor !== undefined && jobs.length < jobsPerPage);
  return { jobs, cursor };
}
