/** @module-tag slow */

import { expect, test } from "vitest";
import { sessionsMax } from "../../../groups/src/config.ts";
import { KeyspaceClient } from "../../src/client/client.ts";
import { putEntry } from "../../src/engine/entry-operations.ts";
import { call } from "../../src/internal.ts";
import { inCluster } from "../cluster.ts";

const visits = { name: "visits", kind: "map", codec: "raw", space: "default" };
const put = (key: string) => call(visits, putEntry, { key, value: new Uint8Array() });
/** Enough rounds of 100 clients that the oldest sessions are forgotten. */
const rounds = Math.ceil(sessionsMax / 100) + 4;

test(
  "no write is applied twice or fails needlessly while thousands of short-lived clients come and go",
  () =>
    inCluster(async (cluster) => {
      const [server] = await cluster.dataNodes(1);
      const [steady, idle, cutOff] = [
        await cluster.client(),
        await cluster.client(),
        await cluster.client(),
      ];
      const applied = new Map<string, number>();
      steady.data.client.subscribe(
        visits,
        {},
        {
          changes: (changes) => {
            for (const change of changes)
              if (change.kind === "put")
                applied.set(change.key, (applied.get(change.key) ?? 0) + 1);
          },
          resync: () => expect.unreachable(),
          failed: () => {},
        },
      );
      await Promise.all(
        [steady, idle, cutOff].map((node, at) => node.data.client.run(put(`first ${at}`))),
      );

      // This write is applied, but its answer is held back until its session has been forgotten.
      const oneWay = cluster.memory.partitionOneWay([server?.peer ?? steady.peer], [cutOff.peer]);
      const inDoubt = cutOff.data.client.run(put("in doubt")).catch((error: unknown) => error);
      await cluster.until(() => applied.has("in doubt"));

      // Each client has sessions of its own. They share a node here, which spares the test thousands of handshakes.
      const host = await cluster.manual({ seededWith: "all" });
      await host.discovery.when.discovered({ atLeast: 4 });
      for (let round = 0; round < rounds; round++) {
        const scripts = Array.from({ length: 100 }, async (_, at) => {
          const client = new KeyspaceClient(host.context, host.discovery);
          await client.run(put(`script ${round} ${at}`));
          await client.close();
        });
        await Promise.all([...scripts, steady.data.client.run(put(`steady ${round}`))]);
      }
      cluster.memory.change({ connectionLoss: 1 });
      await cluster.sleep(500);
      cluster.memory.change({ connectionLoss: 0 });
      oneWay[Symbol.dispose]();

      expect(await inDoubt).toMatchObject({ code: "UNKNOWN_OUTCOME" });
      await idle.data.client.run(put("after a long rest"));
      await cutOff.data.client.run(put("back again"));
      await cluster.until(() => applied.has("back again"));
      expect(applied.size).toBe(3 + 1 + rounds * 101 + 2);
      expect(new Set(applied.values())).toEqual(new Set([1]));
    }),
  120_000,
);
