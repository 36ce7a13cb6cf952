import { type Codec, ok, rawCodec } from "@mosaik/primitives";
import { equalBytes } from "@mosaik/primitives/internal";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { KeyspaceMachine } from "../../src/engine/machine.ts";
import { defineMap } from "../../src/index.ts";
import { defineQueue } from "../../src/jobs/index.ts";
import { defineEventLog } from "../../src/replay/event-log/index.ts";
import { inCluster, leaderOf } from "../cluster.ts";

const schema = z.instanceof(Uint8Array);
const valueBytes = 100_000;
const largeValue = (n: number) => new Uint8Array(valueBytes).fill(n + 1);
const isWhole = (bytes: Uint8Array | undefined, n: number): boolean =>
  bytes !== undefined && equalBytes(bytes, largeValue(n));

/** A codec that keeps all bytes that it returns or is given. */
function keepingCodec(kept: Uint8Array[]): Codec {
  const keep = (bytes: Uint8Array): Uint8Array => {
    kept.push(bytes);
    return bytes;
  };
  return {
    id: "keeping/1",
    encode: (value) => keep(value as Uint8Array), // the schema has checked it
    decode: (bytes) => ok(keep(bytes)),
  };
}

test.each(["default", "raw", "keeping"] as const)(
  "the bytes that an application passes and gets stay whole through a failover, with the %s codec",
  { tags: "slow" },
  (name) =>
    inCluster(async (cluster) => {
      const seen: Uint8Array[] = [];
      const codecs = {
        default: {},
        raw: { codec: rawCodec },
        keeping: { codec: keepingCodec(seen) },
      };
      const options = { schema, ...codecs[name] };
      const [Files, Log, Jobs] = [
        defineMap("files", options),
        defineEventLog("log", options),
        defineQueue("jobs", options),
      ];
      const servers = await cluster.dataNodes();
      const leader = leaderOf(servers);
      // One of the two writers shares its process with a data node.
      const writers = [await cluster.client(), ...servers.filter((one) => one !== leader).slice(1)];
      const given = [0, 1, 2, 3, 4, 5].map(largeValue);
      const added: Uint8Array[] = [];
      const writing = given.map(async (bytes, n) => {
        const writer = writers[n % 2] ?? leader;
        await (await writer.open(Files)).set(`${n}`, bytes);
        if (n === 0) cluster.kill(leader);
        await (await writer.open(Log)).append(bytes);
        added[n] = (await (await writer.open(Jobs)).add(bytes)).value;
      });
      await cluster.within(60_000, Promise.all(writing));

      for (const reader of writers) {
        const files = await reader.open(Files);
        const read = await Promise.all(given.map((_, n) => files.get(`${n}`)));
        const replica = await files.replica();
        for await (const { value } of (await reader.open(Log)).read({ follow: false }))
          seen.push(value);
        // These writes push the earlier entries out of the memory of the log.
        for (const bytes of given) await files.set("later", bytes);
        for (const values of [given, added, read, given.map((_, n) => replica.get(`${n}`))])
          expect(values.map(isWhole)).toEqual(given.map(() => true));
      }
      expect(seen.length).toBeGreaterThanOrEqual(2 * given.length);
      expect(seen.filter((bytes) => !isWhole(bytes, (bytes[0] ?? 0) - 1))).toEqual([]);
    }),
);

test("a transaction reads the large value that it has set, also in its next attempt", () =>
  inCluster(async (cluster) => {
    const [node = await cluster.client()] = await cluster.dataNodes(1);
    const Files = defineMap("files", { schema });
    const files = await node.open(Files);
    let attempts = 0;
    const read = await node.transaction(async (tx) => {
      const inside = await tx.open(Files);
      await inside.get("contended");
      await inside.set("a", largeValue(1));
      await inside.get("a");
      if (attempts++ === 0)
        await (await (await cluster.client()).open(Files)).set("contended", largeValue(2));
      return inside.get("a");
    });
    expect([attempts, isWhole(read, 1), isWhole(await files.get("a"), 1)]).toEqual([2, true, true]);
  }));

test(
  "the leader and its followers free the entries that have left the memory of their logs",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const files = await leaderOf(await cluster.dataNodes()).open(defineMap("files", { schema }));
      const applying = vi.spyOn(KeyspaceMachine.prototype, "apply");
      onTestFinished(() => applying.mockRestore());
      await files.set("first", largeValue(0));
      await cluster.sleep(1_000);
      const writes = applying.mock.calls.flatMap(([command]) =>
        command.kind === "frame" && command.frame.writes.length > valueBytes
          ? [command.frame.writes]
          : [],
      );
      for (let n = 1; n < 5; n++) await files.set("later", largeValue(n));
      await cluster.sleep(1_000);
      expect(writes.map(({ length }) => length)).toEqual([0, 0, 0]);
      expect(isWhole(await files.get("first"), 0)).toBe(true);
    }),
);
