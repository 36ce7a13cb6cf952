import { once } from "node:events";
import { cborCodec } from "@mosaik/primitives";
import { WebSocket } from "ws";
import type { InspectorAnswer, InspectorRequest, NodeNews } from "../src/inspector/wire.ts";

/** A client that connects to the inspector's server as its page does. */
export interface TestPage extends Disposable {
  readonly socket: WebSocket;
  /** All messages so far. */
  readonly heard: readonly (NodeNews | InspectorAnswer)[];
  /** Resolves with the code with which the socket was closed. */
  readonly closed: Promise<number>;
  /** Sends a request, and returns the first answer to it. */
  ask(request: InspectorRequest): Promise<InspectorAnswer>;
}

/** Connects to the server whose page is at `url`. */
export async function openPage(
  url: string,
  headers: Record<string, string> = { origin: new URL(url).origin },
): Promise<TestPage> {
  const socket = new WebSocket(`${url}socket`, { headers });
  const heard: (NodeNews | InspectorAnswer)[] = [];
  const waiting = new Map<number, (answer: InspectorAnswer) => void>();
  socket.on("message", (bytes: Buffer) => {
    const decoded = cborCodec.decode(bytes);
    if (!decoded.ok) throw decoded.error;
    const message = decoded.value as NodeNews | InspectorAnswer;
    heard.push(message);
    if ("id" in message) waiting.get(message.id)?.(message);
  });
  const closed = new Promise<number>((resolve) => socket.once("close", resolve));
  await once(socket, "open");
  socket.on("error", () => {}); // Tests look at `closed`.
  return {
    socket,
    heard,
    closed,
    ask: (request) =>
      new Promise((resolve) => {
        waiting.set(request.id, resolve);
        socket.send(cborCodec.encode(request));
      }),
    [Symbol.dispose]: () => socket.terminate(),
  };
}
