import { join } from "node:path";
import { freePort } from "@mosaik/testing/internal/processes";
import { expect, test } from "vitest";
import { bundleArguments } from "../tooling/scripts/processes/runtimes.ts";
import { checkRoutes, checkShutdown, startProgram } from "./users-api.ts";

test.each(["express", "fastify", "hono"])(
  "the server of the %s guide stores users, sends mails and shuts down gracefully",
  async (name) => {
    const port = await freePort();
    const url = `http://127.0.0.1:${port}`;
    const server = startProgram(
      [...bundleArguments(), join(import.meta.dirname, `${name}-app.ts`)],
      {
        PORT: String(port),
        MOSAIK_DATA: "memory",
        MOSAIK_MDNS: "false",
      },
    );
    await checkRoutes(url, server);
    expect((await fetch(`${url}/healthz`)).status).toBe(200);
    await checkShutdown(url, server);
    expect(await server.ended, server.output()).toEqual([0, null]);
  },
);
