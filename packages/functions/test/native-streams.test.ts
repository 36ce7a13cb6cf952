import { IncomingMessage } from "node:http";
import { Socket } from "node:net";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineFunction, itemsOf } from "../src/index.ts";
import { inCluster } from "./cluster.ts";

const Upload = defineFunction("upload", { input: itemsOf(), output: z.number() });
const Download = defineFunction("download", { output: itemsOf(z.string()) });
const missing = new Error("no such file");

async function countAll(items: AsyncIterable<unknown>): Promise<number> {
  let count = 0;
  for await (const _ of items) count++;
  return count;
}

async function takeOne(items: AsyncIterable<unknown>): Promise<number> {
  for await (const _ of items) return 1;
  return 0;
}

/** A stream that has one item, and is then idle. */
function nodeStream() {
  const stream = new Readable({ objectMode: true, read: () => {} });
  stream.push("first");
  return { stream, isClosed: () => stream.destroyed, end: () => stream.push(null) };
}

/** Like {@link nodeStream}. */
function webStream() {
  let isCancelled = false;
  let end = () => {};
  const stream = new ReadableStream<string>({
    start: (controller) => {
      controller.enqueue("first");
      end = () => controller.close();
    },
    cancel: () => {
      isCancelled = true;
    },
  });
  return { stream, isClosed: () => isCancelled && !stream.locked, end };
}

describe.each([
  ["a Node.js stream", nodeStream],
  ["a web stream", webStream],
])("%s", (_, create) => {
  it("is closed while it is idle if the caller stops reading", () =>
    inCluster(async (cluster) => {
      const { functions } = await cluster.node();
      const { stream, isClosed } = create();
      const served = functions.serve(Download, () => stream);
      await takeOne(await functions.call(Download));
      await cluster.sleep(1_000);
      expect([isClosed(), served.abandoned]).toEqual([true, 0]);
    }));

  it("is closed if its handler returns it too late", () =>
    inCluster(async (cluster) => {
      const { functions } = await cluster.node();
      const { stream, isClosed } = create();
      functions.serve(Download, () => cluster.sleep(2_000).then(() => stream));
      const call = functions.call(Download, undefined, { timeoutMs: 1_000 });
      await expect(call).rejects.toThrow("no answer");
      await cluster.sleep(2_000);
      expect(isClosed()).toBe(true);
    }));

  it("is closed if its handler returns it for an output that is not streamed", () =>
    inCluster(async (cluster) => {
      const { functions } = await cluster.node();
      const { stream, isClosed } = create();
      const Read = defineFunction("read", { output: z.unknown() });
      functions.serve(Read, () => stream);
      await expect(functions.call(Read)).rejects.toMatchObject({ code: "HANDLER_FAILED" });
      expect(isClosed()).toBe(true);
    }));

  it("is closed while it is idle if the call that reads it has ended", () =>
    inCluster(async (cluster) => {
      const { functions } = await cluster.node();
      const { stream, isClosed } = create();
      functions.serve(Upload, takeOne);
      await functions.call(Upload, stream);
      await cluster.sleep(1_000);
      expect(isClosed()).toBe(true);
    }));

  it("is refused after a call that has read it, instead of looking empty", () =>
    inCluster(async (cluster) => {
      const { functions } = await cluster.node();
      const { stream, end } = create();
      functions.serve(Upload, countAll);
      end();
      await functions.call(Upload, stream);
      await expect(functions.call(Upload, stream)).rejects.toThrow("already been read");
    }));

  it("can be passed again after a call that has not read it", () =>
    inCluster(async (cluster) => {
      const { functions } = await cluster.node();
      const { stream, end } = create();
      const unserved = functions.call(Upload, stream, { timeoutMs: 100 });
      await expect(unserved).rejects.toMatchObject({ code: "UNAVAILABLE" });
      functions.serve(Upload, countAll);
      end();
      expect(await functions.call(Upload, stream)).toBe(1);
    }));
});

it("a generator that a call has ended is refused, but an iterable may begin again", () =>
  inCluster(async (cluster) => {
    const { functions } = await cluster.node();
    functions.serve(Upload, takeOne);
    async function* lines() {
      yield "first";
    }
    const [generator, iterable] = [lines(), { [Symbol.asyncIterator]: lines }];
    for (const input of [generator, iterable, iterable])
      expect(await functions.call(Upload, input)).toBe(1);
    await expect(functions.call(Upload, generator)).rejects.toThrow("already been read");
  }));

it("a Node.js stream loses nothing if it is resumed while its call waits for a handler", () =>
  inCluster(async (cluster) => {
    const { functions } = await cluster.node();
    const { stream, end } = nodeStream();
    const call = functions.call(Upload, stream);
    end();
    stream.resume(); // Node.js does this to the output of a child process that has exited.
    await cluster.sleep(1_000);
    functions.serve(Upload, countAll);
    expect(await call).toBe(1);
  }));

it("a paused stream stays paused after a failed call, and is refused once it has drained", () =>
  inCluster(async (cluster) => {
    const { functions } = await cluster.node();
    const { stream, end } = nodeStream();
    stream.pause().on("data", () => {});
    await expect(functions.call(Upload, stream, { timeoutMs: 100 })).rejects.toThrow();
    await cluster.sleep(1_000);
    expect(stream.readableLength).toBe(1);
    end();
    stream.resume();
    await cluster.until(() => stream.readableEnded);
    functions.serve(Upload, countAll);
    await expect(functions.call(Upload, stream)).rejects.toThrow("already been read");
  }));

it("a stream that has lost its beginning between two attempts is refused", () =>
  inCluster(async (cluster) => {
    const { functions } = await cluster.node();
    const { stream, end } = nodeStream();
    stream.on("data", () => {}); // A progress counter makes it flow once the call has failed.
    await expect(functions.call(Upload, stream, { timeoutMs: 100 })).rejects.toThrow();
    await cluster.until(() => stream.readableDidRead);
    functions.serve(Upload, countAll);
    const retry = functions.call(Upload, stream);
    stream.push("second");
    end();
    await expect(retry).rejects.toThrow("already been read");
  }));

it("a stream whose header was read is also refused once it has lost data between two attempts", () =>
  inCluster(async (cluster) => {
    const { functions } = await cluster.node();
    const { stream, end } = nodeStream();
    stream.read();
    stream.push("second");
    let counted = 0;
    stream.on("data", () => counted++);
    await expect(functions.call(Upload, stream, { timeoutMs: 100 })).rejects.toThrow();
    await cluster.until(() => counted > 0);
    functions.serve(Upload, countAll);
    const retry = functions.call(Upload, stream);
    end();
    await expect(retry).rejects.toThrow("already been read");
  }));

it("the lines of a readline interface wait for the call's handler, but its error does not", () =>
  inCluster(async (cluster) => {
    const { functions } = await cluster.node();
    const [good, bad] = [nodeStream(), nodeStream()];
    const [first, second] = [good, bad].map(({ stream }) =>
      functions.call(Upload, createInterface(stream), { timeoutMs: 5_000 }),
    );
    good.end();
    bad.stream.destroy(missing);
    await expect(second).rejects.toBe(missing);
    await cluster.sleep(1_000);
    functions.serve(Upload, countAll);
    expect(await first).toBe(1);
  }));

describe("the error of a Node.js stream", () => {
  it("rejects a call that still waits for a handler, and any later call", () =>
    inCluster(async (cluster) => {
      const { functions } = await cluster.node();
      const { stream } = nodeStream();
      const upload = () => functions.call(Upload, stream, { timeoutMs: 1_000 });
      const call = upload();
      stream.destroy(missing);
      await expect(call).rejects.toBe(missing);
      await expect(upload()).rejects.toBe(missing);
    }));

  it("is not thrown after its call has failed for another reason", () =>
    inCluster(async (cluster) => {
      const { functions } = await cluster.node();
      const calls: ((stream: Readable) => Promise<unknown>)[] = [
        (stream) => functions.call(Upload, stream, { timeoutMs: 100 }),
        (stream) => functions.call(Upload, stream, { signal: AbortSignal.abort() }),
        (stream) => functions.callAll(Upload, stream),
      ];
      functions.serve(Download, async (_, { call }) => {
        calls.push((stream) => call(Upload, stream)); // It is made after the deadline.
        return webStream().stream;
      });
      await takeOne(await functions.call(Download, undefined, { timeoutMs: 100 }));
      for (const call of calls) {
        const { stream } = nodeStream();
        for (let attempt = 0; attempt < 3; attempt++) await expect(call(stream)).rejects.toThrow();
        expect(() => stream.emit("error", missing)).not.toThrow();
        expect(stream.listenerCount("error")).toBe(1);
      }
    }));
});

it("an HTTP server can still answer a request whose body a call has stopped reading", () =>
  inCluster(async (cluster) => {
    const { functions } = await cluster.node();
    const socket = new Socket();
    const request = Object.assign(new IncomingMessage(socket), { method: "PUT" });
    request.push("first");
    functions.serve(Upload, takeOne);
    await functions.call(Upload, request);
    await cluster.sleep(1_000);
    request.push("second");
    await cluster.until(() => request.destroyed);
    expect(socket.destroyed).toBe(false);
  }));
