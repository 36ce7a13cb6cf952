import { createNode, pattern } from "mosaik";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { commands } from "vitest/browser";
import { Double, DoubleAtCaller, Notes, Talk, Ticks } from "./definitions.ts";

const dayMs = 86_400_000;
const pids: number[] = [];
let cluster = "";
let relay = "";

/** Starts a process, and returns the invite to it. */
async function start(name: string): Promise<string> {
  const { pid, line } = await commands.startNode(`packages/mosaik/test/browser/${name}.ts`);
  pids.push(pid);
  return JSON.parse(line).invite;
}

/** Shifts `Date` for all code in the page, including libp2p. */
function setClock(aheadMs: number): void {
  vi.useRealTimers();
  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + aheadMs, shouldAdvanceTime: true });
}

beforeAll(async () => {
  [cluster, relay] = await Promise.all([start("cluster"), start("relay")]);
});
afterEach(() => void vi.useRealTimers());
afterAll(async () => {
  for (const pid of pids) await commands.stopNode(pid, "SIGKILL");
});

describe.each([
  ["ahead", dayMs],
  ["behind", -dayMs],
])("a page whose clock is a day %s", (name, aheadMs) => {
  it("uses functions, streams, topics and collections", async () => {
    setClock(aheadMs);
    await using page = await createNode({ network: "browser", seeds: [cluster] });
    expect(await page.functions.call(Double, 4)).toBe(8);
    expect((Date.now() - page.discovery.clock.wallMs) / aheadMs).toBeCloseTo(1, 2);
    page.functions.serve(Double, (number) => number * 200);
    expect(await page.functions.call(DoubleAtCaller, 4)).toBe(800);

    const tick = await page.streams.consume(Ticks)[Symbol.asyncIterator]().next();
    expect(tick.value).toEqual({ n: expect.any(Number) });

    const answers = await page.topics.subscribe(Talk, pattern`answer.*`);
    await page.topics.publish(Talk, "question.1", "one");
    expect((await answers[Symbol.asyncIterator]().next()).value).toMatchObject({ value: "ONE" });

    const notes = await page.open(Notes);
    await notes.set("clock", name, { ttlMs: 600_000 });
    expect(await notes.get("clock")).toBe(name);
    expect(page.status.value.problems).toEqual([]);
  });

  it("is reached by another page through a relay", async () => {
    setClock(aheadMs);
    await using page = await createNode({ network: "pages", seeds: [relay] });
    await using other = await createNode({ network: "pages", seeds: [relay] });
    page.functions.serve(Double, (number) => number * 2);
    await other.discovery.when.discovered({
      peers: ({ peer, addresses }) => peer === page.peer && addresses.length > 0,
    });
    expect(await other.functions.call(Double, 4)).toBe(8);
  });
});
