import { jsonCodec, superjsonCodec } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { formatValue, parseValue } from "../../../src/engine/encoding/text.ts";
import { defineQueue } from "../../../src/jobs/index.ts";
import { inCluster } from "../../cluster.ts";
import { collect, nextDecline, numbers, withQueue } from "../setup.ts";

class Reply {
  request = { reply: this };
}
const unstorable: unknown[] = [
  new Response("ok"),
  () => {},
  "x".repeat(300_000),
  new Reply(),
  {
    get body() {
      throw new Error("consumed");
    },
  },
];
const notStored = expect.stringContaining("has completed, but its result could not be stored");

describe.each([superjsonCodec, jsonCodec])("with the codec $id", (codec) => {
  it("a result that cannot be stored completes its job, and those who ask for it are told", () =>
    withQueue({ codec }, async (queue) => {
      queue.work((at) => unstorable[at]);
      const completed = {
        state: "completed",
        attempt: 1,
        result: undefined,
        unreadable: notStored,
      };
      for (const at of unstorable.keys()) {
        const job = await queue.add(at);
        await expect(queue.waitFor(job)).rejects.toMatchObject({
          code: "UNREADABLE_VALUE",
          data: { reason: "not-stored" },
        });
        expect(await queue.get(job.id)).toMatchObject({ ...completed, value: at });
      }
      expect(await collect(queue.jobs("completed"))).toMatchObject(unstorable.map(() => completed));
    }));

  it("a parent that asks for such a result fails at once, and its retry does not repeat the child", () =>
    withQueue({}, async (parents, cluster) => {
      const Children = defineQueue("children", { schema: z.void(), codec });
      let runs = 0;
      (await (await cluster.client()).open(Children)).work(() => ++runs && new Reply());
      parents.work(
        async (_, run) => run.waitForChild(await run.startChild("child", Children, undefined)),
        { steps: ["child"] },
      );
      const { id } = await parents.add(1);
      const failed = { code: "JOB_FAILED", message: notStored };
      await expect(parents.waitFor(id)).rejects.toMatchObject(failed);
      expect(await parents.get(id)).toMatchObject({ failures: 1 });
      expect(await parents.steps(id)).toMatchObject([{ unreadable: notStored }]);
      await parents.retry(id);
      await expect(parents.waitFor(id)).rejects.toMatchObject(failed);
      expect(runs).toBe(1);
    }));

  it("a job needs no value, however it is added", () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes(1);
      const node = await cluster.client();
      const Sweeps = defineQueue("sweeps", { schema: z.void(), codec });
      const sweeps = await node.open(Sweeps);
      await sweeps.add();
      await sweeps.addMany([{ value: undefined }]);
      await node.transaction((tx) => tx.open(Sweeps).add());
      await sweeps.schedule("often", { everyMs: 1_000 });
      const seen: unknown[] = [];
      sweeps.work((value) => void seen.push(value));
      await cluster.until(() => seen.length >= 4);
      expect(new Set(seen)).toEqual(new Set([undefined]));
    }));
});

it("a parent that does not need the result of its child can catch the error and go on", () =>
  withQueue({}, async (queue) => {
    queue.work(
      async (value, run) => {
        if (value === 0) return new Response("ok");
        const child = await run.startChild("child", numbers(), 0);
        const reason = await run.waitForChild(child).catch((error) => error.data.reason);
        return run.step("next", () => reason);
      },
      { steps: ["child", "next"], replayEveryStep: true },
    );
    expect(await queue.waitFor(await queue.add(1))).toBe("not-stored");
  }));

it.each([{}, { compensate: () => {} }])(
  "a step that returns a response runs once, and its dead letter says what to return (%#)",
  (options) =>
    withQueue({}, async (queue) => {
      let deliveries = 0;
      queue.work((_, run) => run.step("post", () => new Response(`${++deliveries}`), options), {
        steps: ["post"],
      });
      await expect(queue.waitFor(await queue.add(1))).rejects.toMatchObject({
        code: "JOB_FAILED",
        data: { error: expect.stringMatching(/"post" cannot be stored; return plain.*Response/s) },
      });
      expect(deliveries).toBe(1);
    }),
);

it("a schema that needs a value refuses to add a job without one, and declines it", () =>
  inCluster(async (cluster) => {
    await cluster.dataNodes(1);
    const strict = await (await cluster.client()).open(numbers());
    // @ts-expect-error: the schema needs a number
    await expect(strict.add()).rejects.toMatchObject({ code: "INVALID_VALUE" });
    const declined = nextDecline(strict.work(() => {}));
    const lenient = await (await cluster.client()).open(defineQueue("jobs", { schema: z.void() }));
    await lenient.add();
    expect(await declined).toContain("cannot read the value");
  }));

it("tools print and parse the keys that only jsonCodec accepts", () => {
  for (const text of ['{"constructor":"a","prototype":1}', '{"json":{"json":{"prototype":1}}}'])
    expect(formatValue(parseValue(text))).toBe(text);
  expect(() => parseValue('{"constructor":{"prototype":1}}')).toThrow(SyntaxError);
});
