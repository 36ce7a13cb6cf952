/** The part of a job that says whether it is in trouble. */
interface JobTrouble {
  readonly state: string;
  readonly failures: number;
  readonly losses: number;
  readonly postponements: number;
  readonly compensating?: boolean | undefined;
}

/** True if a job's error is from before its last retry or restart, which resets its counts but keeps that error. */
export function isErrorOutdated(job: JobTrouble): boolean {
  const { state, failures, losses, postponements, compensating } = job;
  return state !== "failed" && failures + losses + postponements === 0 && !compensating;
}
