import { randomInt } from "node:crypto";
import { once } from "node:events";
import { createServer, type Server } from "node:net";

/**
 * This range is below the ephemeral ports, so an outgoing connection cannot take the port while its
 * owner restarts.
 */
const [first, last] = [20_000, 32_000];

/**
 * Reserves a TCP port from 20,000 to 31,999 that is free on 127.0.0.1. Until the calling process
 * ends, no other call in any process returns this port, even while nothing listens on it.
 *
 * @example
 * ```ts
 * import { freePort } from "@mosaik/testing/internal/processes";
 *
 * const address = `127.0.0.1:${await freePort()}`;
 * ```
 */
export async function freePort(): Promise<number> {
  for (let attempt = 0; attempt < last - first; attempt++) {
    // Listening on `port + 1` is the lock for `port`. The system releases it even after a crash.
    const port = 2 * randomInt(first / 2, last / 2);
    const lock = await listenIfFree(port + 1);
    if (lock === undefined) continue;
    lock.unref();
    const probe = await listenIfFree(port);
    if (probe === undefined) continue; // the lock stays, because another program uses this port
    await once(probe.close(), "close");
    return port;
  }
  throw new Error(`no port from ${first} to ${last - 1} is free`);
}

async function listenIfFree(port: number): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy());
  try {
    await once(server.listen(port, "127.0.0.1"), "listening");
    return server;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException; // a server emits system errors
    // Windows answers with EACCES for the ranges that it has set aside.
    if (code === "EADDRINUSE" || code === "EACCES") return undefined;
    throw error;
  }
}
