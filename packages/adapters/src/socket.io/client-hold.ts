import type { Clock, Timer } from "mosaik/internal/adapters";
import { joinHoldMsMax } from "./config.ts";

/** A connection of Engine.IO. It queues its packets, and `flush`, a private method, hands them to the transport. */
interface EngineIoConnection {
  flush?: () => void;
}

interface Hold {
  joins: number;
  readonly timer: Timer;
  readonly flush: () => void;
}

/**
 * Holds back the packets for a client until the other servers know of the rooms that it has joined.
 *
 * Applications write `socket.join(room); socket.emit("joined")` without `await`, and every socket joins the room of its
 * own id just before it is told that id. If the client heard of either too early, it could make another server broadcast
 * to a room which that server believes to be empty. The packets stay in the queue of Engine.IO, so their order is kept,
 * and a connection that is closed meanwhile still sends them first.
 */
export class ClientHolds {
  readonly #clock: Clock;
  readonly #holds = new Map<EngineIoConnection, Hold>();
  readonly #onTimeout: () => void;

  constructor(clock: Clock, onTimeout: () => void) {
    this.#onTimeout = onTimeout;
    this.#clock = clock;
  }

  holdUntil(connection: EngineIoConnection, joined: Promise<unknown>): void {
    const hold = this.#holds.get(connection) ?? this.#begin(connection);
    if (hold === undefined) return;
    hold.joins++;
    void joined.then(() => {
      if (--hold.joins === 0) this.#release(connection, hold);
    });
  }

  releaseAll(): void {
    for (const [connection, hold] of this.#holds) this.#release(connection, hold);
  }

  #begin(connection: EngineIoConnection): Hold | undefined {
    const { flush } = connection;
    // If a later Engine.IO renames the method, only an awaited join is safe. A test would notice.
    if (flush === undefined) return undefined;
    const timer = this.#clock.after(joinHoldMsMax, () => {
      this.#onTimeout();
      this.#release(connection, hold);
    });
    const hold: Hold = { joins: 0, timer, flush };
    this.#holds.set(connection, hold);
    connection.flush = () => {};
    return hold;
  }

  #release(connection: EngineIoConnection, hold: Hold): void {
    if (this.#holds.get(connection) !== hold) return; // its time was up before
    this.#holds.delete(connection);
    hold.timer.cancel();
    connection.flush = hold.flush;
    connection.flush();
  }
}
