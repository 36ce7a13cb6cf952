import { cborCodec, every, isMosaikError, MosaikError } from "@mosaik/primitives";
import { systemClock } from "@mosaik/primitives/system";
import type { DiagnosticsClient } from "@mosaik/transport/advanced";
import * as v from "valibot";
import type { WebSocket } from "ws";
import type { CliNode } from "../network/join.ts";
import { whenAborted } from "../output/repeat.ts";
import { followCatalog } from "./follow-catalog.ts";
import {
  type InspectorAnswer,
  type InspectorRequest,
  InspectorRequestMessage,
  type NodeNews,
  type OpenedInspection,
} from "./wire.ts";

/** The limits of one page. */
export const pageLimits = {
  /** Open requests. A page follows about 20 things on each of up to 200 nodes. */
  requestsMax: 8_192,
  /** Bytes that the page has not read yet. Beyond that it is disconnected, and starts anew when it reconnects. */
  unreadBytesMax: 32 * 1_024 * 1_024,
  /** Bytes of the requests that are still open. */
  requestBytesMax: 8 * 1_024 * 1_024,
  /** A page that does not answer a ping before the next one is gone, for example behind a dead SSH tunnel. */
  pingEveryMs: 15_000,
} as const;

/** The page validates values and the inspected node validates queries, so the server passes on both as they are. */
const anything = v.unknown();

type OpenRequest = Exclude<InspectorRequest, { kind: "stop" }>;

/**
 * Serves one page until its socket closes. It sends the page the catalog of `node`, and forwards
 * the page's requests to the diagnostics of other nodes. Those nodes decide what to allow by the
 * identity and tickets of `node`.
 *
 * @param key - The read key of the nodes, if there is one.
 */
export function forward(socket: WebSocket, node: CliNode, key: string | undefined): void {
  const closed = new AbortController();
  const requests = new Map<number, AbortController>();
  const inspections = new Map<number, DiagnosticsClient>();
  let requestBytes = 0;

  /** Resolves once the message is written. A section that is followed skips the values that arrive meanwhile. */
  function send(message: NodeNews | InspectorAnswer): Promise<unknown> {
    const bytes = cborCodec.encode(message);
    if (socket.bufferedAmount + bytes.byteLength > pageLimits.unreadBytesMax) socket.terminate();
    return new Promise((resolve) => socket.send(bytes, resolve));
  }

  async function* valuesOf(request: OpenRequest, signal: AbortSignal): AsyncGenerator<unknown> {
    if (request.kind === "open") {
      const options = { signal, ...(key !== undefined && { key }) };
      await using client = await node.diagnostics.inspect(request.peer, options);
      const { mayAct, sections, actions } = client;
      inspections.set(request.id, client);
      const opened = { mayAct, sections: [...sections.keys()], actions: [...actions.keys()] };
      yield opened satisfies OpenedInspection;
      return await whenAborted(signal);
    }
    const client = inspections.get(request.inspection);
    if (client === undefined) throw new MosaikError("UNAVAILABLE", "the inspection is not open");
    if (request.kind === "events") return yield* client.events({ after: request.after, signal });
    const { name, version } = request;
    if (request.kind === "act") {
      const action = { name, version, input: anything, output: anything };
      yield await client.act(action, request.input, { signal });
      return;
    }
    const section = { name, version, value: anything, query: anything, isContent: false };
    const { query } = request;
    if (request.kind === "read") yield await client.read(section, { query, signal });
    else yield* client.follow(section, { query, signal, everyMs: request.everyMs });
  }

  async function answer(request: OpenRequest, bytes: number): Promise<void> {
    const { id } = request;
    const stop = new AbortController();
    requests.set(id, stop);
    requestBytes += bytes;
    try {
      if (requests.size > pageLimits.requestsMax || requestBytes > pageLimits.requestBytesMax) {
        throw new MosaikError("OVERLOADED", "the page has too many open requests");
      }
      for await (const value of valuesOf(request, stop.signal)) {
        await send({ kind: "value", id, value });
      }
      void send({ kind: "end", id });
    } catch (error) {
      const code = isMosaikError(error) ? error.code : "INTERNAL";
      const text = error instanceof Error ? error.message : String(error);
      // The text may quote a peer, and CBOR refuses half of a surrogate pair.
      void send({ kind: "failed", id, code, message: text.toWellFormed() });
    } finally {
      requests.delete(id);
      inspections.delete(id);
      requestBytes -= bytes;
    }
  }

  socket.on("message", (bytes: Buffer) => {
    const decoded = InspectorRequestMessage.decode(bytes);
    if (!decoded.ok) return socket.close(1_008, "malformed request");
    const request = decoded.value;
    if (request.kind === "stop") requests.get(request.id)?.abort();
    else if (requests.has(request.id)) socket.close(1_008, "the request id is already in use");
    else answer(request, bytes.byteLength).catch(() => socket.terminate());
  });

  let hasAnswered = true;
  const stopPinging = every(systemClock, pageLimits.pingEveryMs, () => {
    if (!hasAnswered) return socket.terminate();
    hasAnswered = false;
    socket.ping();
  });
  socket.on("pong", () => {
    hasAnswered = true;
  });
  // The library closes the socket after an error. Without a listener, the error would end the process.
  socket.on("error", () => {});
  socket.once("close", () => {
    stopPinging();
    closed.abort();
    for (const stop of requests.values()) stop.abort();
  });
  followCatalog(node, (news) => void send(news), closed.signal).catch(() => socket.terminate());
}
