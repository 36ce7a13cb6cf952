import { type Codec, rawCodec } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { z } from "zod";
import { defineFunction, itemsOf } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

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

it("large streamed items arrive intact, beyond the window of the call", { tags: "slow" }, () =>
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
  }),
);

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

it(
  "calls are not refused because their large answers are faster than the connection",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const Load = defineFunction<number, Uint8Array>("load");
      const [caller, shop] = [await cluster.node(), await cluster.node()];
      let ran = 0;
      shop.functions.serve(Load, (fill) => {
        ran++;
        return new Uint8Array(3_000_000).fill(fill);
      });
      const fills = Array.from({ length: 20 }, (_, fill) => fill);
      const load = async (fill: number) => (await caller.functions.call(Load, fill))[0];
      expect(await Promise.all(fills.map(load))).toEqual(fills);
      expect(ran).toBe(20);
    }),
);

it.each([
  ["too-large", "x".repeat(5_000_000), "returned a value above the limit of 4194304 bytes"],
  ["invalid", 7 as never, "returned a value that does not fit its schema or codec"],
])("the caller is told that an answer, item or error is %s", (reason, text, message) =>
  inCluster(async (cluster) => {
    const errors = { Wrong: z.object({ text: z.string() }) };
    const Read = defineFunction("read", { input: z.boolean(), output: z.string(), errors });
    const List = defineFunction("list", { output: itemsOf(z.string()) });
    const [{ functions }, shop] = [await cluster.node(), await cluster.node()];
    shop.functions.serve(Read, (isWrong) => {
      if (isWrong) throw Read.error("Wrong", { text });
      return text;
    });
    shop.functions.serve(List, async function* () {
      yield text;
    });
    const expected = {
      code: "HANDLER_FAILED",
      message: expect.stringContaining(message),
      data: { peer: shop.peer, reason },
    };
    await expect(functions.call(Read, false)).rejects.toMatchObject(expected);
    await expect(functions.call(Read, true)).rejects.toMatchObject(expected);
    const items = (await functions.call(List))[Symbol.asyncIterator]();
    await expect(items.next()).rejects.toMatchObject(expected);
  }),
);

it("the inputs of pending calls and of running calls are bounded in bytes", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const options = { codec: rawCodec as Codec };
    const Store = defineFunction<Uint8Array, Uint8Array>("store", options);
    const Archive = defineFunction<Uint8Array, Uint8Array>("archive", options);
    const [shop, other, third] = [await cluster.node(), await cluster.node(), await cluster.node()];
    const done = Promise.withResolvers<Uint8Array>();
    const served = shop.functions.serve(Store, () => done.promise);
    shop.functions.serve(Archive, () => done.promise);
    for (const { functions } of [other, third]) await functions.when.available(Store);
    const large = new Uint8Array(4 * 1024 * 1024);
    const small = Uint8Array.of(1);
    const send128MiB = ({ functions }: typeof shop, definition: typeof Store) =>
      Array.from({ length: 32 }, () => functions.call(definition, large));
    const isFull = { data: { refusals: { [shop.peer]: "no-capacity" } } };

    // One caller may have half of what a function takes, and twice that pending.
    const calls = send128MiB(shop, Store);
    await cluster.until(() => served.running === 32);
    await expect(shop.functions.call(Store, small)).rejects.toMatchObject(isFull);
    calls.push(...send128MiB(shop, Archive));
    await expect(shop.functions.call(Store, small)).rejects.toMatchObject({ code: "OVERLOADED" });

    calls.push(...send128MiB(other, Store));
    await cluster.until(() => served.running === 64);
    await expect(third.functions.call(Store, small)).rejects.toMatchObject(isFull);
    done.resolve(small);
    await Promise.all(calls);
    for (const { functions } of [shop, other, third])
      expect(await functions.call(Store, small)).toEqual(small);
  }),
);

const Upload = defineFunction("upload", { input: itemsOf(File), output: z.number() });

/** Serves a function that reads its items only after `resume()`, and returns a way to call it. */
async function serveUploads(cluster: Cluster) {
  const { functions } = await cluster.node();
  const { promise, resolve: resume } = Promise.withResolvers<void>();
  const served = functions.serve(Upload, async (items) => {
    await promise;
    let count = 0;
    for await (const _ of items) count++;
    return count;
  });
  const upload = (
    data: Buffer<ArrayBuffer>,
    count: number,
    onTaken = () => {},
  ): Promise<number> => {
    async function* files() {
      for (let taken = 0; taken < count; taken++) {
        onTaken();
        yield { data };
      }
    }
    return functions.call(Upload, files());
  };
  return { served, upload, resume };
}

it("streamed inputs get a small window once many calls are running", () =>
  inCluster(async (cluster) => {
    const { served, upload, resume } = await serveUploads(cluster);
    const { data } = fileOf(1);
    const calls = Array.from({ length: 63 }, () => upload(data, 0));
    const taken = { early: 0, late: 0 };
    for (const name of ["early", "late"] as const)
      calls.push(upload(data, 20, () => taken[name]++));
    await cluster.until(() => served.running === 65);
    await cluster.sleep(100);
    expect(taken).toEqual({ early: 16, late: 1 });
    resume();
    expect((await Promise.all(calls)).slice(-2)).toEqual([20, 20]);
  }));

it(
  "large items that nobody reads end the calls that do not fit, and only those",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const { served, upload, resume } = await serveUploads(cluster);
      const data = Buffer.alloc(4 * 1024 * 1024 - 1_024);
      const calls = Promise.allSettled(Array.from({ length: 50 }, () => upload(data, 1)));
      await cluster.sleep(1_000);
      expect(served.running).toBe(48);
      resume();
      expect((await calls).filter(({ status }) => status === "rejected")).toMatchObject(
        Array(2).fill({ reason: { code: "HANDLER_FAILED", data: { reason: "overloaded" } } }),
      );
      expect(await upload(data, 2)).toBe(2);
    }),
);
