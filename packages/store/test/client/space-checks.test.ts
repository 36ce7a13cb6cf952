/** @module-tag slow */

import { expect, test } from "vitest";
import { pendingBytesMax } from "../../src/config.ts";
import { putEntry } from "../../src/engine/entry-operations.ts";
import { call } from "../../src/internal.ts";
import { inCluster } from "../cluster.ts";

const orders = { name: "orders", kind: "map", codec: "raw", space: "default" };
const clicks = { name: "clicks", kind: "map", codec: "raw", space: "events" };

test("the writes that wait for the check of a write across spaces have a limit in bytes", () =>
  inCluster(async (cluster) => {
    await cluster.dataNodes(1);
    const { client } = (await cluster.client()).data;
    const entry = { key: "a", value: new Uint8Array(128 * 1_024) };
    const put = call(orders, putEntry, entry);
    const settled: unknown[] = [];
    const note = (write: Promise<unknown>) =>
      write.then(
        () => settled.push("written"),
        ({ code }) => settled.push(code),
      );
    const small = { key: "a", value: Uint8Array.of(1) };
    void note(client.write([call(orders, putEntry, small), call(clicks, putEntry, small)]));
    for (let bytes = 0; bytes < pendingBytesMax; bytes += entry.value.byteLength) {
      void note(client.write([put]));
    }
    await cluster.until(() => settled.length > 0, 30_000);
    expect(settled[0]).toBe("OVERLOADED");
  }));
