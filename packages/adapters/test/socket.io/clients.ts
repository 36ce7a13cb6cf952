import { io, type Socket } from "socket.io-client";

/** A real Socket.IO client that records the events it gets. */
export interface Client {
  readonly socket: Socket;
  readonly id: string;
  /** Each event as its name and its arguments. */
  readonly events: unknown[][];
  /** Resolves with the arguments of the next event of this name. */
  next(event: string): Promise<unknown[]>;
}

/** Resolves in the turn in which the client learns its id. */
export async function connect(url: string, transport = "websocket"): Promise<Client> {
  const socket = io(url, { transports: [transport], forceNew: true, reconnection: false });
  const events: unknown[][] = [];
  socket.onAny((...event) => events.push(event.filter((part) => typeof part !== "function")));
  await new Promise<void>((resolve, reject) => {
    socket.once("connect", resolve).once("connect_error", reject);
  });
  const next = (event: string) =>
    new Promise<unknown[]>((resolve) => socket.once(event, (...values) => resolve(values)));
  return { socket, id: socket.id ?? "", events, next };
}
