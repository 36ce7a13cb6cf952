import type { Span, SpanDescription } from "@mosaik/primitives";
import type { HandlerFrame } from "./frames.ts";

/** Describes the spans of a function on one side, by the semantic conventions for RPC. */
export function callSpan(kind: "client" | "server", name: string): SpanDescription {
  return { name, kind, attributes: { "rpc.system.name": "mosaik", "rpc.method": name } };
}

/** The attribute with the id of the node at the other end of a call. */
export const peerAttribute = "mosaik.peer.id";

const statusAttribute = "rpc.status_code";

/** Ends the span of a caller. As in the metrics, a declared error or an abort is an outcome, but not a failure. */
export function endClientSpan(span: Span, outcome: string, error: unknown): void {
  if (outcome === "ok") span.set(statusAttribute, "OK");
  else if (outcome === "aborted") span.set(statusAttribute, "CANCELLED");
  else if (outcome === "declared") span.set(statusAttribute, codeOf(error));
  else {
    span.set(statusAttribute, outcome);
    span.fail(error);
  }
  span.end();
}

function codeOf(error: unknown): string {
  return error instanceof Error && "code" in error ? String(error.code) : "UNKNOWN";
}

/** Ends the span of a handler with the last frame of its call. `error` is what the handler threw, if it failed. */
export function endServerSpan(span: Span, last: HandlerFrame, error: unknown): void {
  if (last.kind === "error") span.set(statusAttribute, last.code);
  else if (last.kind === "timed-out") {
    span.set(statusAttribute, "TIMEOUT");
    span.fail(undefined, "TIMEOUT");
  } else if (last.kind !== "failed") span.set(statusAttribute, "OK");
  else if (last.reason === "closed") span.set(statusAttribute, "CANCELLED");
  else {
    span.set(statusAttribute, "HANDLER_FAILED");
    span.fail(error, error === undefined ? last.reason : undefined);
  }
  span.end();
}
