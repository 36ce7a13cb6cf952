import { PassThrough } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import { cutIfStalled } from "./stalled-streams.ts";

test("a second after the shutdown has begun, an event stream is cut off, and other responses are not", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const closing = new AbortController();
  const responses = ["text/event-stream", "application/json"].map((type) => {
    const outgoing = new PassThrough();
    cutIfStalled(new Response("", { headers: { "content-type": type } }), outgoing, closing.signal);
    return outgoing;
  });
  const destroyedAfter = (ms: number): boolean[] => {
    vi.advanceTimersByTime(ms);
    return responses.map(({ destroyed }) => destroyed);
  };
  expect(destroyedAfter(60_000)).toEqual([false, false]);
  closing.abort();
  expect(destroyedAfter(999)).toEqual([false, false]);
  expect(destroyedAfter(1)).toEqual([true, false]);
});
