import { discovery } from "@mosaik/discovery";
import { concatBytes, decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import { World } from "@mosaik/testing";
import type { DiagnosticsClient } from "@mosaik/transport";
import { composeNode, diagnostics } from "@mosaik/transport";
import { createMemoryNetwork } from "@mosaik/transport/memory";
import { expect, test } from "vitest";
import { diagnosticsLimits } from "../../transport/src/config.ts";
import { capturesMax } from "../src/config.ts";
import {
  defineCustomMachine,
  downloadSnapshot,
  type Group,
  groups,
  readSnapshot,
  uploadSnapshot,
} from "../src/index.ts";
import { memoryStorage } from "../src/storage/memory/index.ts";
import { Counter, testKey } from "./cluster.ts";

/** Texts that fill several chunks. */
const Notes = defineCustomMachine("notes", {
  create: () => {
    const notes: string[] = [];
    return {
      notes,
      snapshot: () => notes.map(encodeUtf8),
      restore: (chunk: Uint8Array) => void notes.push(decodeUtf8(chunk)),
    };
  },
  apply: { add: ({ notes }, note: string) => notes.push(note) },
  query: { all: ({ notes }) => [...notes] },
});
const notes = ["a", "b", "c", "d"].map((letter) => letter.repeat(150_000));

const bytesPerSecond = 100e6 / 8;
const { transferIdleMs } = diagnosticsLimits;

type NotesGroup = Group<typeof Notes>;

/** Runs a test with a node that leads its own group, and an operator who is 80 ms and 100 Mbit/s away. */
async function withGroup(
  script: (
    world: World,
    group: NotesGroup,
    inspection: DiagnosticsClient,
    joinCounter: () => Promise<Group<typeof Counter>>,
  ) => Promise<void>,
): Promise<void> {
  const world = new World({ seed: 1 });
  const system = { clock: world.clock(), random: world.random("network") };
  const memory = createMemoryNetwork({ ...system, latencyMs: [40, 40], bytesPerSecond });
  const run = async (): Promise<void> => {
    const start = (name: string, grants = {}) =>
      composeNode({
        grants,
        network: "test",
        transport: memory.transport(),
        services: { discovery: discovery(), groups: groups(), diagnostics: diagnostics() },
        tuning: { system: { clock: world.clock(), random: world.random(name) } },
      });
    const operator = await start("operator");
    const node = await start("node", { [operator.peer]: ["operate:node"] });
    await operator.connect(node.addresses[0] ?? "");
    const init = { key: testKey(), founders: 1, storage: memoryStorage() };
    const group = await node.groups.join(Notes, init);
    await world.within(20_000, group.when.online());
    await script(world, group, await operator.diagnostics.inspect(node.peer), () =>
      node.groups.join(Counter, { ...init, storage: memoryStorage() }),
    );
    await Promise.all([node.close(), operator.close()]);
  };
  await world.settle(run(), { withinMs: 300_000 });
}

async function collect(parts: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const all: Uint8Array[] = [];
  for await (const part of parts) all.push(part);
  return concatBytes(...all);
}

test("a snapshot file has the state at the time of the request, and restores a machine", () =>
  withGroup(async (_, group, inspection) => {
    for (const note of notes) await group.execute("add", note);
    const download = downloadSnapshot(inspection, group.id);
    const first = await download.next();
    if (first.done) throw new Error("there is more");
    await group.execute("add", "too late"); // while it is read
    const file = concatBytes(first.value, await collect(download));
    for (const size of [1_000, file.byteLength]) {
      const parts = Array.from({ length: Math.ceil(file.byteLength / size) }, (_, at) =>
        file.subarray(at * size, (at + 1) * size),
      );
      const { head, query } = await readSnapshot(Notes, parts);
      expect(head).toMatchObject({ group: group.id, machine: "notes" });
      expect(query("all")).toEqual(notes);
    }
  }));

test("a file in a later format is refused with both formats", () =>
  withGroup(async (_, group, inspection) => {
    await group.execute("add", "a note");
    const file = Buffer.from(await collect(downloadSnapshot(inspection, group.id)));
    file.write("mosaik/snapshot/2", file.indexOf("mosaik/snapshot/1"));
    const before = Buffer.from(file);
    await expect(readSnapshot(Notes, [file])).rejects.toMatchObject({
      code: "INCOMPATIBLE",
      message:
        "the snapshot has the format mosaik/snapshot/2, and this release reads mosaik/snapshot/1: install the release that wrote it",
    });
    expect(file).toEqual(before);
  }));

test("a file that is truncated, changed, from another machine or not a snapshot is rejected", () =>
  withGroup(async (_, group, inspection) => {
    for (const note of notes) await group.execute("add", note);
    const file = await collect(downloadSnapshot(inspection, group.id));
    const changed = Uint8Array.from(file);
    changed[200_000] = 0;
    const wrong = { code: "CORRUPT_DATA" };
    for (const cut of [0, 3, 100, 300_000, file.byteLength - 36, file.byteLength - 1]) {
      await expect(readSnapshot(Notes, [file.subarray(0, cut)])).rejects.toMatchObject(wrong);
    }
    await expect(readSnapshot(Notes, [changed])).rejects.toMatchObject(wrong);
    await expect(readSnapshot(Notes, [encodeUtf8("some text")])).rejects.toMatchObject(wrong);
    await expect(readSnapshot(Counter, [file])).rejects.toMatchObject({
      ...wrong,
      message: "the snapshot is of 'notes'",
    });
  }));

test("a node holds few states for readers, and releases those that are read, left or stalled", () =>
  withGroup(async (world, { id }, inspection) => {
    const begin = async () => {
      const download = downloadSnapshot(inspection, id);
      await download.next();
      return download;
    };
    const [read, left] = [await begin(), await begin()];
    await expect(begin()).rejects.toThrow(
      `${capturesMax} snapshots are already being read: try again later`,
    );
    await world.sleep(transferIdleMs / 2);
    for await (const _ of left) break;
    await collect(read);
    const [stalled] = [await begin(), await begin()];
    await world.sleep(transferIdleMs + 1_000);
    await expect(collect(stalled)).rejects.toThrow("no progress for 60 s");
    await Promise.all([begin(), begin()]);
  }));

test(
  "a backup and a restore each use more than half of a link of 80 ms and 100 Mbit/s",
  { tags: "slow" },
  () =>
    withGroup(async (world, group, inspection) => {
      for (let count = 0; count < 100; count++) await group.execute("add", "n".repeat(200_000));
      const clock = world.clock();
      const startMs = clock.monotonic();
      const file = await collect(downloadSnapshot(inspection, group.id));
      const savedMs = clock.monotonic();
      await uploadSnapshot(inspection, group.id, [file]);
      for (const ms of [savedMs - startMs, clock.monotonic() - savedMs]) {
        const share = file.byteLength / (ms / 1_000) / bytesPerSecond;
        expect(share).toBeGreaterThan(0.5);
        expect(share).toBeLessThan(1);
      }
    }),
);

test("an upload that is cancelled, overtaken or cut off before its end changes nothing", () =>
  withGroup(async (world, group, inspection) => {
    const file = await collect(downloadSnapshot(inspection, group.id));
    const interrupted = async (interrupt: () => unknown, options = {}) => {
      async function* parts() {
        yield file;
        await world.sleep(1_000);
        await interrupt();
        await group.execute("add", "kept");
      }
      const error = await uploadSnapshot(inspection, group.id, parts(), options).catch(
        (error) => error,
      );
      await world.sleep(1_000);
      expect((await group.query("all")).value).toContain("kept");
      return error;
    };
    const cancel = new AbortController();
    expect(await interrupted(() => cancel.abort("stop"), { signal: cancel.signal })).toBe("stop");
    expect(await interrupted(() => uploadSnapshot(inspection, group.id, [file]))).toMatchObject({
      message: "another restore has begun on this node",
    });
    expect(await interrupted(() => inspection.close())).toMatchObject({ code: "UNAVAILABLE" });
  }));

test.each(["its own", "the wrong"])(
  "an upload outlasts the upload of another machine to %s group",
  (target) =>
    withGroup(async (world, group, inspection, joinCounter) => {
      const counter = await joinCounter();
      await counter.when.online();
      const other = await collect(downloadSnapshot(inspection, counter.id));
      const file = await collect(downloadSnapshot(inspection, group.id));
      await group.execute("add", "discarded");
      async function* parts() {
        yield file;
        await world.sleep(1_000);
        if (target === "its own") await uploadSnapshot(inspection, counter.id, [other]);
        else
          await expect(uploadSnapshot(inspection, group.id, [other])).rejects.toThrow(
            "not 'notes'",
          );
      }
      await uploadSnapshot(inspection, group.id, parts());
      expect((await group.query("all")).value).toEqual([]);
    }),
);

test("a signal ends an upload whose source has stalled", () =>
  withGroup(async (world, { id }, inspection) => {
    const cancel = new AbortController();
    async function* parts() {
      yield await collect(downloadSnapshot(inspection, id));
      cancel.abort("stop");
      await new Promise(() => {});
    }
    const upload = uploadSnapshot(inspection, id, parts(), { signal: cancel.signal });
    await expect(world.within(1_000, upload)).rejects.toBe("stop");
  }));
