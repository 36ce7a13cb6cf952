import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { nowUs } from "./processes/clock.ts";

/** The calls of one run. */
export interface KeptPending {
  /** From the first call until the last was answered. */
  readonly seconds: number;
  /** From each call to its answer, microseconds. */
  readonly timesUs: readonly number[];
}

/** Keeps so many calls pending until time is up or `countMax` have begun, and waits for the last. `call` gets their numbers, from 0. */
export async function keepPending(
  pending: number,
  durationMs: number,
  call: (number: number) => Promise<unknown>,
  countMax = Number.POSITIVE_INFINITY,
): Promise<KeptPending> {
  const timesUs: number[] = [];
  let next = 0;
  const startUs = nowUs();
  const endUs = startUs + durationMs * 1e3;
  const loop = async (): Promise<void> => {
    for (let beganUs = nowUs(); beganUs < endUs && next < countMax; ) {
      await call(next++);
      const doneUs = nowUs();
      timesUs.push(doneUs - beganUs);
      beganUs = doneUs;
      if (timesUs.length % 256 > 0) continue;
      await nextTurn(); // calls that are answered at once would keep all else from running
      beganUs = nowUs();
    }
  };
  await Promise.all(Array.from({ length: pending }, loop));
  return { seconds: (nowUs() - startUs) / 1e6, timesUs };
}

/** Starts calls at a steady rate for a time, without waiting for earlier ones, and then waits for all of them. */
export async function keepRate(
  perSecond: number,
  durationMs: number,
  call: () => Promise<unknown>,
): Promise<KeptPending> {
  const calls: Promise<number>[] = [];
  const startUs = nowUs();
  while (calls.length < (perSecond * durationMs) / 1e3) {
    const earlyUs = startUs + (calls.length * 1e6) / perSecond - nowUs();
    if (earlyUs > 0) await sleep(earlyUs / 1e3);
    const beganUs = nowUs();
    const timed = call().then(() => nowUs() - beganUs);
    timed.catch(() => undefined); // `Promise.all` reports it below.
    calls.push(timed);
  }
  const timesUs = await Promise.all(calls);
  return { seconds: (nowUs() - startUs) / 1e6, timesUs };
}
