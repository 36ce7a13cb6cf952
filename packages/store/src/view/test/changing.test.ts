import { type Logger, sha256, silentLogger } from "@mosaik/primitives";
import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { defineStream, type StreamDefinition } from "@mosaik/streams";
import { expect, it } from "vitest";
import { z } from "zod";
import { type CheckpointStorage, defineView } from "../../history/index.ts";
import { inCluster } from "../../history/test/replay/cluster.ts";
import { CheckpointFile } from "../checkpoint-file.ts";

it("a view keeps its checkpoint and its readers when its stream gets a new version", () =>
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
    const read = (await cluster.node()).views.read(countOf(Old));
    const release = async <Item>(Sale: StreamDefinition<Item>, item: Item, items: number) => {
      const node = await cluster.node({ secretKey: new Uint8Array(32).fill(9) });
      const view = node.views.fold(countOf(Sale), { storage });
      const sales = node.streams.produce(Sale);
      for (let n = 0; n < items; n++) await sales.send(item);
      await view.when.reaches(new Map([[node.peer, sales.position]]));
      return { node, view };
    };
    const before = await release(Old, { name: "ada" }, 1_000);
    await cluster.until(() => read.get() === 1_000);
    await before.node.close();
    const { view } = await release(New, { customer: "bo" }, 1);
    expect([view.get(), view.partial]).toEqual([1_001, false]);
    await cluster.until(() => read.get() === 1_001);
  }));

it("an entry that is too large to be sent is reported, and readers get all others", () =>
  inCluster(async (cluster) => {
    const Note = defineStream<{ customer: string; text: string }>("note");
    const Notes = defineView("notes", {
      from: Note,
      key: ({ customer }) => customer,
      initial: (): string[] => [],
      reduce: (notes, { text }) => (text === "" ? [] : [...notes, text]),
    });
    const warned: unknown[] = [];
    const log: Logger = { ...silentLogger, warn: (_, data) => warned.push(data), child: () => log };
    const [office, screen] = [await cluster.node({ log }), await cluster.node({ log })];
    await office.history.retain(Note);
    const folded = office.views.fold(Notes);
    const read = screen.views.read(Notes);
    const notes = office.streams.produce(Note);
    await notes.send({ customer: "large", text: "first" });
    await cluster.until(() => read.has("large"));
    for (let n = 0; n < 5; n++) await notes.send({ customer: "large", text: "x".repeat(2 ** 20) });
    await notes.send({ customer: "small", text: "second" });
    await cluster.until(() => read.has("small"));
    expect([read.get("large"), [...read.omitted], read.partial]).toEqual([
      undefined,
      ["large"],
      true,
    ]);
    expect([read.when.complete().met, folded.partial]).toEqual([false, false]);
    expect(warned).toMatchObject([{ key: "large" }, { key: "large" }]);

    const second = (await cluster.node()).views.fold(Notes, { allow: false });
    await second.when.reaches(folded.version);
    expect(second.get("large")).toHaveLength(6);

    await notes.send({ customer: "large", text: "" });
    await read.when.complete();
    expect([read.get("large"), read.omitted.size]).toEqual([[], 0]);
  }));

it("a reader takes the older state of a new server after ten seconds, although the stream is quiet", () =>
  inCluster(async (cluster) => {
    const Sale = defineStream<number>("sale");
    const Total = defineView("total", { from: Sale, initial: () => 0, reduce: (a, b) => a + b });
    const read = (await cluster.node()).views.read(Total);
    const serve = async (amount: number) => {
      const node = await cluster.node();
      node.views.fold(Total);
      await node.streams.produce(Sale).send(amount);
      return node;
    };
    const first = await serve(1);
    await cluster.until(() => read.get() === 1);
    await first.close();
    await serve(2);
    await cluster.sleep(8_000);
    expect(read.get()).toBe(1);
    await cluster.until(() => read.get() === 2);
  }));

it("a key with half of a surrogate pair is reported, and readers have the same entries as the fold", () =>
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
    const [office, screen] = [await cluster.node({ log }), await cluster.node()];
    await office.history.retain(Text);
    const views = [office.views.fold(Starts), screen.views.read(Starts)];
    const texts = office.streams.produce(Text);
    for (const text of ["hi😀", "a😀"]) await texts.send(text);
    for (const view of views) {
      await view.when.reaches(new Map([[office.peer, texts.position]]));
      expect([...view.entries()]).toEqual([["a😀", 1]]);
    }
    expect(logged).toMatchObject([{ error: { message: expect.stringContaining("surrogate") } }]);
  }));
