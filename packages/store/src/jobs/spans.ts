import type { SpanDescription } from "@mosaik/primitives";
import { messagingSpan } from "@mosaik/primitives/internal";

/** The spans of a queue. */
export interface QueueSpans {
  readonly add: SpanDescription;
  /** A job that is added in a transaction is only sent with the commit. */
  readonly addInTransaction: SpanDescription;
  /** One attempt of a job. */
  readonly process: SpanDescription;
}

/** Describes the spans of a queue. */
export function queueSpans(destination: string): QueueSpans {
  const cycle = `queue ${destination}`;
  return {
    add: { ...messagingSpan("send", { destination, operation: "add" }), cycle },
    addInTransaction: { ...messagingSpan("create", { destination, operation: "add" }), cycle },
    process: { ...messagingSpan("process", { destination }), cycle },
  };
}

/**
 * Describes the span of one attempt of a step. The span's name stops at the first colon, because
 * loops put ids after it.
 */
export function stepSpan(queue: string, step: string): SpanDescription {
  return {
    name: `step ${step.split(":", 1)[0]}`,
    kind: "internal",
    attributes: { "messaging.destination.name": queue },
  };
}

/** The attribute with the id of a job. */
export const jobIdAttribute = "messaging.message.id";
