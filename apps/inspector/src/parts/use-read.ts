import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { superjsonText } from "@mosaik/primitives/internal";
import { useEffect, useRef, useState } from "preact/hooks";
import { serverTrouble } from "../shell/app.ts";
import { changesMade, type InputOf, type OutputOf, type ReadName, read } from "../shell/server.ts";

/** What a component knows about a value that it keeps reading. */
export interface Polled<Value> {
  /** The last value that arrived for this input. It is `undefined` until the first one arrives. */
  readonly value: Value | undefined;
  /** The error of the last read, if that read failed. `value` is then the value from before. */
  readonly error: MosaikError | undefined;
  /** Reads again now. */
  readonly refresh: () => void;
}

/**
 * A pause is at least this many times as long as the reads take. A costly read, such as that of a
 * workflow with thousands of steps, thus keeps the servers busy for a fifth of the time at most.
 */
const pausePerRead = 4;

/** Options of {@link useRead}. */
export interface PollOptions {
  /** The shortest pause between an answer and the next read, in milliseconds. `Infinity` reads once. Default: 2,000. */
  readonly everyMs?: number;
  /** Nothing is read while this is false. Default: true. */
  readonly isOn?: boolean;
}

/**
 * Keeps calling a reading procedure of the server while the component is mounted. Calls never
 * overlap, and they pause while the tab is hidden. Every `change()` is followed by a read at once.
 * Another input starts again without a value.
 */
export function useRead<Name extends ReadName>(
  name: Name,
  input: InputOf<Name>,
  options?: PollOptions,
): Polled<OutputOf<Name>> {
  const key = `${name} ${superjsonText(input)}`;
  return usePoll(key, (signal) => read(name, input, signal), options);
}

/** Like {@link useRead}, for any function. `key` must change whenever `load` would read something else. */
export function usePoll<Value>(
  key: string,
  load: (signal: AbortSignal) => Promise<Value>,
  { everyMs = 2_000, isOn = true }: PollOptions = {},
): Polled<Value> {
  const [last, setLast] = useState<{
    key: string;
    value?: Value | undefined;
    error?: MosaikError;
  }>();
  const refresh = useRef(() => {});
  useEffect(() => {
    if (!isOn) return;
    const stop = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isReading = false;
    let isDue = false;
    let lastTookMs = 0;

    const readIfDue = async (): Promise<void> => {
      if (!isDue || isReading || document.hidden || stop.signal.aborted) return;
      if (serverTrouble.peek() !== "") return; // Only the feed keeps asking a server that is away or refuses the page.
      clearTimeout(timer);
      isDue = false;
      isReading = true;
      const startedAt = performance.now();
      try {
        const value = await load(stop.signal);
        if (!stop.signal.aborted) setLast({ key, value });
      } catch (cause) {
        if (stop.signal.aborted) return;
        const error = isMosaikError(cause) ? cause : new MosaikError("INTERNAL", String(cause));
        setLast((before) => ({
          key,
          value: before?.key === key ? before.value : undefined,
          error,
        }));
      }
      isReading = false;
      const tookMs = performance.now() - startedAt;
      // One slow read, as during a failover, does not yet lengthen the pause.
      const pauseMs = Math.max(everyMs, pausePerRead * Math.min(tookMs, lastTookMs));
      lastTookMs = tookMs;
      // A refresh that was asked for during the read may be about a change that the read has missed.
      if (isDue) void readIfDue();
      else if (Number.isFinite(everyMs)) timer = setTimeout(readSoon, pauseMs);
    };
    const readSoon = (): void => {
      isDue = true;
      void readIfDue();
    };

    refresh.current = readSoon;
    document.addEventListener("visibilitychange", readIfDue, { signal: stop.signal });
    const unsubscribe = changesMade.subscribe(readSoon); // This also makes the first read.
    const stopWatchingServer = serverTrouble.subscribe(() => void readIfDue());
    return () => {
      stop.abort();
      stopWatchingServer();
      unsubscribe();
      clearTimeout(timer);
    };
  }, [key, everyMs, isOn]);
  const current = last?.key === key ? last : undefined;
  return { value: current?.value, error: current?.error, refresh: () => refresh.current() };
}
