import { randomInt } from "node:crypto";
import { createServer } from "node:net";

/**
 * This range is below the ephemeral ports, so an outgoing connection cannot take the port while its
 * owner restarts.
 */
const [first, last] = [20_000, 32_000];

/**
 * Finds a TCP port from 20,000 to 31,999 that is free on 127.0.0.1. The port stays free while its
 * owner restarts, unless another program asks for exactly this port.
 *
 * @example
 * ```ts
 * import { freePort } from "@mosaik/testing/internal/processes";
 *
 * const address = `127.0.0.1:${await freePort()}`;
 * ```
 */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = randomInt(first, last);
    if (await isFree(port)) return port;
  }
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
