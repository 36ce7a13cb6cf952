import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

/** What a {@link SlowProxy} does to each direction of each connection. */
export interface LineConditions {
  /** Default: no limit. */
  readonly bytesPerSecond?: number;
  /** The delay of one direction, in milliseconds. Default: 0. */
  readonly latencyMs?: number;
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
    forward(client, upstream, line, counts);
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
  const { bytesPerSecond = Number.POSITIVE_INFINITY, latencyMs = 0 } = line;
  const packetBytes = Math.ceil(bytesPerSecond / 100);
  const packets: { readonly bytes: Buffer; readonly dueAt: number }[] = [];
  let freeAt = 0;
  let timer: NodeJS.Timeout | undefined;

  function deliver(): void {
    clearTimeout(timer);
    for (let packet = packets[0]; packet !== undefined && to.writable; packet = packets[0]) {
      const waitMs = packet.dueAt - performance.now();
      if (waitMs > 0) {
        timer = setTimeout(deliver, waitMs);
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
      freeAt = Math.max(freeAt, performance.now()) + (1_000 * bytes.length) / bytesPerSecond;
      packets.push({ bytes, dueAt: freeAt + latencyMs });
    }
    deliver();
  });
  from.on("error", () => {}).on("close", deliver); // an error is followed by "close"
}
