import { MosaikError } from "@mosaik/primitives";
import { expect, test, vi } from "vitest";
import { z } from "zod";
import { SpaceClient } from "../../src/client/space-client.ts";
import { defineList, defineMap } from "../../src/index.ts";
import { defineQueue } from "../../src/jobs/index.ts";
import { defineEventLog } from "../../src/replay/event-log/index.ts";
import { withClients } from "../clients.ts";
import type { Client } from "../cluster.ts";

const schema = z.number();
const items = Array.from({ length: 1_001 }, (_, value) => ({ value }));

const batches: Record<string, (node: Client) => Promise<() => Promise<unknown>>> = {
  pushMany: async (node) => {
    const list = await node.open(defineList("list", { schema }));
    return () => list.pushMany(items.map(({ value }) => value));
  },
  addMany: async (node) => {
    const jobs = await node.open(defineQueue("jobs", { schema }));
    return () => jobs.addMany(items);
  },
  appendMany: async (node) => {
    const log = await node.open(defineEventLog("log", { schema }));
    return () => log.appendMany(items);
  },
};

test.each(Object.entries(batches))(
  "%s is retryable only until a part has been written",
  { tags: "slow" },
  (_, open) =>
    withClients(async (node) => {
      const write = await open(node);
      const space = node.data.client.inSpace();
      const submit = vi.spyOn(space, "submit");
      const refuse: SpaceClient["submit"] = ({ failed }) =>
        failed(new MosaikError("NO_QUORUM", "the data nodes are down"));

      submit.mockImplementationOnce(refuse);
      await expect(write()).rejects.toMatchObject({ code: "NO_QUORUM", retryable: true });

      submit.mockImplementationOnce(SpaceClient.prototype.submit).mockImplementationOnce(refuse);
      await expect(write()).rejects.toMatchObject({
        code: "UNKNOWN_OUTCOME",
        retryable: false,
        cause: { code: "NO_QUORUM" },
      });
    }),
);

test("the timeout of a job is not retryable, because it ends calls that are under way", () =>
  withClients(async (node) => {
    const jobs = await node.open(defineQueue("jobs", { schema, timeoutMs: 100 }));
    const reason = new Promise((resolve) => {
      jobs.work(async (_, { signal }) => {
        await new Promise((aborted) => signal.addEventListener("abort", aborted));
        resolve(signal.reason);
      });
    });
    await jobs.add(1, { retry: { attempts: 1 } });
    expect(await reason).toMatchObject({ code: "TIMEOUT", retryable: false });
  }));

test("the timeouts of a lock and of a transaction are retryable, because they have had no effect", () =>
  withClients(async (node, other, cluster) => {
    const timeout = { code: "TIMEOUT", retryable: true };
    await other.lock("door");
    await expect(node.lock("door", { waitMs: 0 })).rejects.toMatchObject(timeout);
    const slow = node.transaction(
      async (tx) => {
        await tx.open(defineMap("counts", { schema })).set("a", 1);
        await cluster.sleep(200);
      },
      { timeoutMs: 100 },
    );
    await expect(slow).rejects.toMatchObject(timeout);
  }));
