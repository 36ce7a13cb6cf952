import { defineQueue, type Logger, silentLogger } from "mosaik";
import { createTestCluster } from "mosaik/testing";
import { expect, test } from "vitest";
import { z } from "zod";

test.each([
  { leaseMs: undefined, starts: 0, warns: true },
  { leaseMs: 120_000, starts: 1, warns: false },
])(
  "a worker whose job takes twenty seconds to arrive starts it, or says why not (%j)",
  { tags: "slow" },
  async ({ leaseMs, ...expected }) => {
    const seen = { starts: 0, warns: false };
    const warn = (message: string): void => {
      seen.warns ||= message.includes("too late to start");
    };
    const log: Logger = { ...silentLogger, warn, child: () => log };
    await using cluster = await createTestCluster({ dataNodes: 1, log });
    const node = await cluster.addNode();
    const mails = await node.open(defineQueue("mails", { schema: z.string() }));
    await mails.add("x".repeat(400_000));
    cluster.throttle({ bytesPerSecond: 20_000 });
    mails.work(() => ++seen.starts, { leaseMs });
    await cluster.advance(240_000);
    expect(seen).toEqual(expected);
  },
);
