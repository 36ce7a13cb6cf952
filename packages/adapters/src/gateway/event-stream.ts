import { type Clock, encodeUtf8, every, inspectable, onAbort } from "mosaik/internal/adapters";
import { heartbeatMs } from "./config.ts";
import { formatJson } from "./json-values.ts";
import type { HttpProblem } from "./problem.ts";

/** The source of a response with server-sent events. It must release what it holds when the request's signal aborts. */
export interface ServerEvents {
  /** The text that is sent together with the headers. Default: a comment. */
  readonly opening?: string;
  /** Yields the text of each event, from {@link formatEvent}. */
  readonly events: AsyncIterator<string>;
}

/** The headers of an event stream. The last two keep proxies from compressing or buffering it. */
export const eventStreamHeaders: Readonly<Record<string, string>> = {
  "content-type": "text/event-stream",
  "cache-control": "no-store, no-transform",
  "x-accel-buffering": "no",
};

/** Formats a server-sent event. JSON has no line breaks, so the data is always one line. */
export function formatEvent(name: "start" | "item" | "gap" | "end", data: unknown): string {
  return `event: ${name}\ndata: ${formatJson(data)}\n\n`;
}

/** Formats the last event of a stream. It is not called "error", which EventSource uses for lost connections. */
export function formatProblemEvent(problem: HttpProblem): string {
  return `event: problem\ndata: ${problem.reply().body}\n\n`;
}

interface ServerSentEventsInit {
  readonly clock: Clock;
  /** Ends the stream, with its reason as the last event. */
  readonly signal: AbortSignal;
  /** Says what the client is told about an error. */
  report(error: unknown): HttpProblem;
  /** Is called once, however the stream ends. */
  onEnd(): void;
}

/**
 * The body of a response with server-sent events. It takes an event from its source only when the server asks for one,
 * so the backpressure of the client's socket reaches the source.
 */
export function createEventStream(
  { events, opening = ": open\n\n" }: ServerEvents,
  { clock, signal, report, onEnd }: ServerSentEventsInit,
): ReadableStream<Uint8Array> {
  let controller!: ReadableStreamDefaultController<Uint8Array>;
  const stream = new ReadableStream<Uint8Array>(
    {
      start: (given) => {
        controller = given;
      },
      pull,
      cancel: () => void end(),
    },
    { highWaterMark: 0 },
  );
  let state: "sending" | "waiting" | "ended" = "sending";
  const send = (text: string): void => controller.enqueue(encodeUtf8(text));

  // Some servers and proxies hold the headers back until the body begins.
  send(opening);
  const stopHeartbeats = every(clock, heartbeatMs, () => {
    // Heartbeats must not pile up for a client that does not read.
    if (state === "waiting" && controller.desiredSize === 0) send(": heartbeat\n\n");
  });
  // The signal belongs to this request alone, so the listener need not be removed.
  onAbort(signal, fail);
  return stream;

  async function pull(): Promise<void> {
    state = "waiting";
    try {
      const next = await events.next();
      if (hasEnded()) return;
      state = "sending";
      if (next.done !== true) send(next.value);
      else if (end()) controller.close();
    } catch (error) {
      fail(inspectable(error));
    }
  }

  function fail(error: unknown): void {
    if (!end()) return;
    // The status has been sent already.
    send(formatProblemEvent(report(error)));
    controller.close();
  }

  function hasEnded(): boolean {
    return state === "ended";
  }

  /** Returns false if the stream had ended before. */
  function end(): boolean {
    if (hasEnded()) return false;
    state = "ended";
    stopHeartbeats();
    onEnd();
    return true;
  }
}
