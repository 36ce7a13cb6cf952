import { type Logger, sha256, silentLogger } from "@mosaik/primitives";
import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { defineStream, type StreamDefinition } from "@mosaik/streams";
import { expect, it } from "vitest";
import { z } from "zod";
import { type CheckpointStorage, defineView } from "../../history/index.ts";
import { inCluster } from "../../history/test/replay/cluster.ts";
import { CheckpointFile } from "../checkpoint-file.ts";

it("a view keeps its checkpoint when its stream gets a new version", () =>
  inCluster(async (cluster) => {
    const Old = defineStream("sale", { schema: z.object({ name: z.string() }) });
    const New = defineStream("sale", {
      version: 2,
      schema: z.object({ customer: z.string() }),
      previous: { 1: { read: ({ name }: { name: string }) => ({ customer: name }) } },
    });
    const countOf = <Item>(from: StreamDefinition<Item>) =>
      defineView("sales", { from, initial: () => 0, reduce: (count) => count + 1 });
    const disk = new MemoryDisk();
    const storage: CheckpointStorage = {
      open: async (view) => new CheckpointFile(disk.open(view), sha256),
    };
    const release = async <Item>(Sale: StreamDefinition<Item>, item: Item, items: number) => {
      const node = await cluster.node({ secretKey: new Uint8Array(32).fill(9) });
      const view = node.views.fold(countOf(Sale), { storage });
      const sales = node.streams.produce(Sale);
      for (let n = 0; n < items; n++) await sales.send(item);
      await view.when.reaches(new Map([[node.peer, sales.position]]));
      return { node, view };
    };
    const before = await release(Old, { name: "ada" }, 1_000);
    await before.node.close();
    const { view } = await release(New, { customer: "bo" }, 1);
    expect([view.get(), view.partial]).toEqual([1_001, false]);
  }));

it("a key with half of a surrogate pair is reported, and changes no entry", () =>
  inCluster(async (cluster) => {
    const Text = defineStream<string>("text");
    const Starts = defineView("starts", {
      from: Text,
      key: (text) => text.slice(0, 3),
      initial: () => 0,
      reduce: (count) => count + 1,
    });
    const logged: unknown[] = [];
    const note = (_: string, data?: unknown) => logged.push(data);
    const log: Logger = { ...silentLogger, warn: note, error: note, child: () => log };
    const office = await cluster.node({ log });
    await office.history.retain(Text);
    const view = office.views.fold(Starts);
    const texts = office.streams.produce(Text);
    for (const text of ["hi😀", "a😀"]) await texts.send(text);
    await view.when.reaches(new Map([[office.peer, texts.position]]));
    expect([...view.entries()]).toEqual([["a😀", 1]]);
    expect(logged).toMatchObject([{ error: { message: expect.stringContaining("surrogate") } }]);
  }));
