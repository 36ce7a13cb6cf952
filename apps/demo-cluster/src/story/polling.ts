import { setTimeout as pause } from "node:timers/promises";

/** The pause between two reads, in milliseconds. It limits the precision of the story's figures. */
const pauseMs = 50;
/** The longest pause, which follows a read that was at least as slow. */
const pauseMsMax = 1_000;

/** Repeats a read of the shared data until it is disposed of, so that a check can look at its latest result. */
export function poll<Value>(read: () => Promise<Value>): Disposable & { value: Value | undefined } {
  let isOver = false;
  const latest = {
    value: undefined as Value | undefined,
    [Symbol.dispose]: () => {
      isOver = true;
    },
  };
  void (async () => {
    while (!isOver) {
      const startedAt = performance.now();
      latest.value = await read().catch(() => latest.value); // a check fails if this goes on
      // If reads are slow, the machine is overloaded, and reading without a rest would make that worse.
      await pause(Math.max(pauseMs, Math.min(performance.now() - startedAt, pauseMsMax)));
    }
  })();
  return latest;
}
