/** The ids of jobs, by the name of the process that has added or run them. */
export type JobsByProcess = ReadonlyMap<string, readonly string[]>;

/** The number of jobs of all processes. */
export function countJobs(jobs: JobsByProcess): number {
  return [...jobs.values()].reduce((sum, ids) => sum + ids.length, 0);
}

/** The processes that have not had at least so many more jobs since an earlier account. */
export function notAdvanced(before: JobsByProcess, now: JobsByProcess, jobsMin: number): string[] {
  return [...before].flatMap(([name, earlier]) => {
    const more = (now.get(name)?.length ?? 0) - earlier.length;
    return more >= jobsMin ? [] : [`${name} has had ${more} of ${jobsMin} jobs`];
  });
}

/** The jobs that were added and did not run exactly once, and those that ran although nobody had added them. */
export function notRunOnce(added: JobsByProcess, runs: JobsByProcess): string[] {
  const times = new Map([...added.values()].flat().map((id) => [id, 0]));
  const unknown: string[] = [];
  for (const id of [...runs.values()].flat()) {
    const before = times.get(id);
    if (before === undefined) unknown.push(`${id} ran, but was never added`);
    else times.set(id, before + 1);
  }
  const wrong = [...times].filter(([, count]) => count !== 1);
  return [...wrong.map(([id, count]) => `${id} ran ${count} times`), ...unknown];
}
