import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import type { Clock, Timer } from "@mosaik/primitives";
import { systemClock } from "@mosaik/primitives/system";

/** What a {@link SlowProxy} does to each direction of each connection. */
export interface LineConditions {
  /** Default: no limit. */
  readonly bytesPerSecond?: number;
  /** The delay of one direction, in milliseconds. Default: 0. */
  readonly latencyMs?: number;
  /** Delivers to the dialler only at this interval, in milliseconds, as if it were busy in between. Default: 0. */
  readonly readEveryMs?: number;
  /** The clock that times the line. Default: the system's clock. */
  readonly clock?: Clock;
}

/** A running proxy. Disposing of it ends its connections. */
export interface SlowProxy extends Disposable {
  /** Its port on 127.0.0.1. */
  readonly port: number;
  /** How many connections it has accepted. */
  readonly connections: number;
  /** How many bytes it has delivered, in both directions together. */
  readonly bytes: number;
}

/**
 * Starts a TCP proxy that stands for a slow or long line to a port on 127.0.0.1. Like a router with too large a buffer,
 * it accepts all that it is sent.
 *
 * @example
 * ```ts
 * import { freePort, startSlowProxy } from "@mosaik/testing/internal/processes";
 *
 * const proxy = await startSlowProxy(await freePort(), { bytesPerSecond: 125_000, latencyMs: 40 });
 * console.log(`dial 127.0.0.1:${proxy.port}`);
 * ```
 */
export async function startSlowProxy(port: number, line: LineConditions): Promise<SlowProxy> {
  const sockets: Socket[] = [];
  const counts = { connections: 0, bytes: 0 };
  const server = createServer({ noDelay: true }, (client) => {
    const upstream = connect({ port, host: "127.0.0.1", noDelay: true });
    sockets.push(client, upstream);
    counts.connections++;
    forward(client, upstream, { ...line, readEveryMs: 0 }, counts);
    forward(upstream, client, line, counts);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return Object.assign(counts, {
    port: (server.address() as AddressInfo).port, // only a pipe has another kind of address
    [Symbol.dispose]() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  });
}

function forward(from: Socket, to: Socket, line: LineConditions, counts: { bytes: number }): void {
  const { bytesPerSecond = Number.POSITIVE_INFINITY, latencyMs = 0, clock = systemClock } = line;
  const packetBytes = Math.ceil(bytesPerSecond / 100);
  const packets: { readonly bytes: Buffer; readonly dueAt: number }[] = [];
  let freeAt = clock.monotonic() + 2 * latencyMs; // TCP's own handshake takes a round trip
  let timer: Timer | undefined;

  function deliver(): void {
    timer?.cancel();
    for (let packet = packets[0]; packet !== undefined && to.writable; packet = packets[0]) {
      const waitMs = packet.dueAt - clock.monotonic();
      if (waitMs > 0) {
        timer = clock.after(waitMs, deliver);
        return;
      }
      packets.shift();
      counts.bytes += packet.bytes.length;
      to.write(packet.bytes);
    }
    if (from.closed) to.end();
  }

  from.on("data", (chunk: Buffer) => {
    for (let at = 0; at < chunk.length; at += packetBytes) {
      const bytes = chunk.subarray(at, at + packetBytes);
      freeAt = Math.max(freeAt, clock.monotonic()) + (1_000 * bytes.length) / bytesPerSecond;
      const arrivesAt = freeAt + latencyMs;
      const unreadMs = line.readEveryMs ? line.readEveryMs - (arrivesAt % line.readEveryMs) : 0;
      packets.push({ bytes, dueAt: arrivesAt + unreadMs });
    }
    deliver();
  });
  from.on("error", () => {}).on("close", deliver); // an error is followed by "close"
}
