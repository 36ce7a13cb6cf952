import { type Clock, OncePerTurn } from "@mosaik/primitives";
import { unbatchedBroadcastsMax } from "./config.ts";

/** The parts of an Engine.IO connection that are needed here. `flush` and `_socket` are private. */
interface Connection {
  flush?: () => void;
  /** Only the transport of `ws` has a TCP socket. */
  readonly transport?: {
    readonly socket?: { readonly _socket?: { cork(): void; uncork(): void } };
  };
}

/**
 * Batches the writes to each client while the server is busy. Engine.IO makes one system call for each packet and
 * client, and those calls cost more than anything else in a broadcast. So once a turn of the event loop has had many
 * broadcasts, further packets stay in Engine.IO's buffers until the turn ends, and each buffer is written at once.
 */
export class ClientWrites {
  readonly #turnEnd: OncePerTurn;
  readonly #managed = new WeakSet<Connection>();
  #waiting = new Set<Connection>();
  #broadcastsInTurn = 0;

  constructor(clock: Pick<Clock, "soon">) {
    this.#turnEnd = new OncePerTurn(clock, () => this.flush());
  }

  /** Takes over the writes of a connection. Calling it again changes nothing. */
  manage(connection: Connection): void {
    const { flush } = connection;
    // If a later Engine.IO renames the method, each packet is written by itself. A test would notice.
    if (flush === undefined || this.#managed.has(connection)) return;
    this.#managed.add(connection);
    connection.flush = () => {
      if (this.#broadcastsInTurn > unbatchedBroadcastsMax) {
        this.#waiting.add(connection);
        return;
      }
      const socket = connection.transport?.socket?._socket;
      socket?.cork();
      try {
        flush.call(connection);
      } finally {
        socket?.uncork();
      }
    };
  }

  /** Counts a broadcast of this server or of another. */
  countBroadcast(): void {
    this.#broadcastsInTurn++;
    this.#turnEnd.schedule();
  }

  /** Writes everything that waits for the end of the turn. */
  flush(): void {
    const waiting = this.#waiting;
    this.#waiting = new Set();
    this.#broadcastsInTurn = 0;
    for (const connection of waiting) connection.flush?.();
  }
}
