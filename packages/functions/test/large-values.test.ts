import { type Codec, rawCodec } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { z } from "zod";
import { defineFunction, itemsOf } from "../src/index.ts";
import { inCluster } from "./cluster.ts";

const File = z.object({ data: z.instanceof(Buffer) });
const Echo = defineFunction("echo", { input: File, output: File });
const fileOf = (fill: number) => ({ data: Buffer.alloc(65_536, fill) });
const isFile = ({ data }: { data: Buffer }, fill: number) => data.equals(fileOf(fill).data);

it("large values arrive intact in both directions, at the calling node and at others", () =>
  inCluster(async (cluster) => {
    const nodes = [await cluster.node(), await cluster.node()] as const;
    const [{ functions }] = nodes;
    for (const node of nodes) node.functions.serve(Echo, (file) => file);
    await functions.when.available(Echo, { atLeast: 2 });
    const files = Array.from({ length: 20 }, (_, fill) => fileOf(fill));
    const answers = await Promise.all(files.map((file) => functions.call(Echo, file)));
    expect([answers.every(isFile), files.every(isFile)]).toEqual([true, true]);
  }));

it("callAll sends a large value to a handler whose link opens after another has answered", () =>
  inCluster(async (cluster) => {
    const nodes = [await cluster.node(), await cluster.node()] as const;
    const [{ functions }] = nodes;
    for (const node of nodes) node.functions.serve(Echo, (file) => file);
    await cluster.sleep(2_000);
    const results = await functions.callAll(Echo, fileOf(7));
    expect(results.map((result) => result.ok && isFile(result.value, 7))).toEqual([true, true]);
  }));

it("large streamed items arrive intact, beyond the window of the call", () =>
  inCluster(async (cluster) => {
    const Pipe = defineFunction("pipe", { input: itemsOf(File), output: itemsOf(File) });
    const [caller, shop] = [await cluster.node(), await cluster.node()];
    shop.functions.serve(Pipe, (files) => files);
    async function* files() {
      for (let fill = 0; fill < 100; fill++) yield fileOf(fill);
    }
    const received = [];
    for await (const file of await caller.functions.call(Pipe, files())) received.push(file);
    expect([received.length, received.every(isFile)]).toEqual([100, true]);
  }));

it("the bytes that a caller gave to the raw codec stay its own", () =>
  inCluster(async (cluster) => {
    const codec = rawCodec as Codec;
    const Raw = defineFunction<Uint8Array, Uint8Array>("raw", { codec });
    const node = await cluster.node();
    const bytes = new Uint8Array(65_536);
    node.functions.serve(Raw, () => bytes);
    await node.functions.call(Raw, bytes);
    expect(bytes.byteLength).toBe(65_536);
  }));
