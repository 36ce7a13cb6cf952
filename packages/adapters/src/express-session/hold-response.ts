// express-session sends the headers of a response as soon as it has begun to save the session, and holds back only the
// last byte of the body. A browser follows a redirect when it has the headers, and would arrive before the save.

/** The parts of Node's `Socket` that a hold uses. */
interface Socket {
  readonly writableCorked: number;
  cork(): void;
  uncork(): void;
}

/** A session of express-session refers to its request, to which Express has added the response. */
interface SessionOfRequest {
  readonly req?: {
    readonly httpVersionMajor?: number;
    readonly res?: { readonly headersSent: boolean; readonly socket: Socket | null };
  };
}

/** For each corked socket, the number of saves that it waits for. */
const holds = new WeakMap<Socket, number>();

/**
 * Keeps the response of a session's request in its socket until the result is disposed of. It does nothing once the
 * headers have been sent, because an event stream or a WebSocket must keep flowing while the data nodes are away.
 */
export function holdResponse(session: object): Disposable | undefined {
  const { req: request }: SessionOfRequest = session;
  // The socket of HTTP/2 also carries other responses.
  if (request?.httpVersionMajor !== 1 || request.res?.headersSent !== false) return undefined;
  const { socket } = request.res;
  if (!socket) return undefined;
  holds.set(socket, (holds.get(socket) ?? 0) + 1);
  socket.cork();
  // `response.end()` uncorks the socket, and it runs before the save has ended if a route does not wait for `save()`.
  socket.uncork = () => {};
  return { [Symbol.dispose]: () => release(socket) };
}

function release(socket: Socket): void {
  const left = (holds.get(socket) ?? 0) - 1;
  holds.set(socket, left);
  if (left > 0) return;
  Reflect.deleteProperty(socket, "uncork");
  for (let corks = socket.writableCorked; corks > 0; corks--) socket.uncork();
}
