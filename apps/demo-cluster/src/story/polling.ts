import { setTimeout as pause } from "node:timers/promises";

/** The pause between two reads, in milliseconds. It limits the precision of the story's figures. */
const pauseMs = 50;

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
      latest.value = await read().catch(() => latest.value); // a check fails if this goes on
      await pause(pauseMs);
    }
  })();
  return latest;
}
