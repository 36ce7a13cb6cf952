import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { z } from "zod";
import {
  createLogger,
  createNode,
  defineMap,
  defineQueue,
  type Node,
  type NodeOptions,
  silentLogger,
} from "./index.ts";
import { serveHealth } from "./operations/index.ts";

const Prices = defineMap("prices", { schema: z.number() });
const secret = "c52f7f5b26618835beaae5e7a71bc90f";

/** The test's own home folder, which holds its register of data nodes and their folders. */
let home = "";
const started: Node[] = [];
beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), "mosaik-home-"));
  vi.stubEnv("HOME", home);
  vi.stubEnv("USERPROFILE", home);
  vi.stubEnv("MOSAIK_MDNS", "45358"); // a port of its own, for the tests that turn mDNS on
});
afterEach(async () => {
  await Promise.all(started.splice(0).map((node) => node.close()));
  vi.unstubAllEnvs();
  await rm(home, { recursive: true });
});

async function start(options: Partial<NodeOptions> = {}): Promise<Node> {
  const common = { network: "shop", listen: ["127.0.0.1:0"], log: silentLogger };
  const node = await createNode({ ...common, ...options });
  started.push(node);
  return node;
}

const folder = (name: string) => ({ dir: join(home, name) });
const write = async (node: Node, price: number) => (await node.open(Prices)).set("nail", price);
const read = async (node: Node) => (await node.open(Prices)).get("nail");
const statusOf = (node: Node) => node.dataNode?.group.status.value;
const votersOf = (node: Node) =>
  statusOf(node)?.members.flatMap(({ peer, voting }) => (voting ? [peer] : []));

/** Timings with which nothing that waits for a timer would finish during a test. */
const noTimers = {
  data: { timings: { bootstrapDelayMs: 600_000, minElectionMs: 300_000, maxElectionMs: 600_000 } },
};

describe("what a node keeps", () => {
  test("a node without dir is a client, and so is one with data: false", async () => {
    expect((await start()).dataNode).toBeUndefined();
    const node = await start({ ...folder("a"), data: false });
    expect([node.dataNode, node.groups.joined]).toEqual([undefined, []]);
  });

  test('with dir and data: "memory", the identity outlives the process and the data does not', async () => {
    const before = await start({ ...folder("a"), data: "memory" });
    await write(before, 3);
    await before.close();
    const after = await start({ ...folder("a"), data: "memory" });
    expect([after.peer, await read(after)]).toEqual([before.peer, undefined]);
  });

  test.each([
    [{ data: "disk" }, 'data must be "memory" or false, got "disk"'],
    [{ data: true }, "leave it out and pass the folder as dir"],
    [{ founders: 3 }, '"founders" has no effect on a node that keeps no data'],
    [{ dir: "unused", data: false, founders: 3 }, "without data: false"],
    [{ data: "memory", founders: 0 }, "founders must be an integer of at least 1, got 0"],
    [{ data: "memory", founders: "3" }, "founders must be a number or a list of tags"],
    [{ data: "memory", founders: [] }, "founders must list different tags"],
    [{ data: "memory", founders: ["a", "a"] }, "founders must list different tags"],
    [{ data: "memory", tuning: { data: { timing: {} } } }, 'did you mean "timings"'],
  ])("%j is refused", async (options, message) => {
    await expect(start(options as never)).rejects.toThrow(message);
  });
});

describe("who starts the key space", () => {
  test.each([
    ["without a secret and seeds", {}],
    ["with founders: 1", { secret, founders: 1 }],
  ])("a lone process %s waits for no timer, at first and after a restart", async (_, more) => {
    const options = { ...folder("a"), ...more, tuning: noTimers };
    const before = await start(options);
    await write(before, 3);
    await before.close();
    expect(await read(await start(options))).toBe(3);
  });

  test("a secret, admit, seeds or an open network make a data node wait for three founders", async () => {
    const tuning = { data: { timings: { bootstrapDelayMs: 100 } } };
    const guarded = { admit: () => true, grants: { "*": ["keep:data"] } } as const;
    const client = await start({ network: "open" });
    const waiting = [
      await start({ ...folder("a"), secret, tuning }),
      await start({ network: "open", data: "memory", seeds: [client.invite()], tuning }),
      await start({ network: "public", data: "memory", openNetwork: true, tuning }),
      await start({ network: "guarded", data: "memory", ...guarded, tuning }),
    ];
    for (const node of waiting) {
      await expect.poll(() => statusOf(node)?.reason).toBe("1 of 3 founders are present");
    }
  });

  test("founders that are named by tags start it, and other data nodes join", async () => {
    const common = { secret, data: "memory", founders: ["east"] } as const;
    const other = await start(common);
    const east = await start({ ...common, tags: ["east"], seeds: [other.invite()] });
    await write(other, 3);
    expect(votersOf(east)).toEqual([east.peer]);
  });
});

describe("data nodes on one machine, without a secret and seeds", () => {
  test("that start at the same moment share one key space, even without mDNS", async () => {
    const [first, second] = await Promise.all([start(folder("a")), start(folder("b"))]);
    await write(first, 3);
    expect(await read(second)).toBe(3);
    await expect.poll(() => statusOf(first)?.members).toHaveLength(2);
    expect(votersOf(first)).toHaveLength(1);
  });

  test("start no second key space while the first lies in the folder of a stopped process", async () => {
    const first = await start(folder("a"));
    await write(first, 3);
    await first.close();
    const lines: string[] = [];
    const log = createLogger((_level, _scope, line) => void lines.push(line));
    const second = await start({ ...folder("b"), log });
    expect(lines).toContainEqual(expect.stringContaining(`data is in ${folder("a").dir}`));
    await start(folder("a"));
    expect(await read(second)).toBe(3);
  });

  test("start anew when that folder was deleted, or with founders: 1", async () => {
    for (const name of ["a", "b"]) {
      const node = await start(folder(name));
      expect(await read(node)).toBeUndefined();
      await write(node, 3);
      await node.close();
      if (name === "a") await rm(folder(name).dir, { recursive: true });
    }
    expect(await read(await start({ ...folder("c"), founders: 1 }))).toBeUndefined();
  });

  test.each([true, false])(
    "in memory, one after the other, each start empty (mdns: %s)",
    async (mdns) => {
      for (let round = 0; round < 3; round++) {
        await using node = await start({ data: "memory", mdns, tuning: noTimers });
        expect(await read(node)).toBeUndefined();
        await write(node, round);
      }
    },
  );

  test("in memory and without mDNS are separate networks, as tests in parallel need", async () => {
    const [one, other] = await Promise.all([start({ data: "memory" }), start({ data: "memory" })]);
    await Promise.all([write(one, 1), write(other, 2)]);
    expect([await read(one), await read(other)]).toEqual([1, 2]);
  });

  test("in memory and with mDNS share one key space, which outlives the first of them", async () => {
    const options = { data: "memory", mdns: true } as const;
    const [first, second] = [await start(options), await start(options)];
    await write(first, 3);
    await second.dataNode?.group.when.settled();
    await first.close();
    expect(await read(await start(options))).toBe(3);
  });

  test("never mix memory and disk: the newcomer is refused, and its folder is free again", async () => {
    const memory = await start({ data: "memory", mdns: true });
    const refused = start({ ...folder("a"), mdns: true });
    await expect(refused).rejects.toMatchObject({ code: "INCOMPATIBLE" });
    await memory.close();
    await write(await start({ ...folder("a"), mdns: true }), 3);
    await expect(start({ data: "memory", mdns: true })).rejects.toThrow(folder("a").dir);
  });
});

describe("a new release of the application", () => {
  test("finds the data of a collection whose schema has changed", async () => {
    const before = await start(folder("a"));
    await write(before, 100);
    await before.close();
    const Later = defineMap("prices", { schema: z.number().int().nullable() });
    expect(await (await (await start(folder("a"))).open(Later)).get("nail")).toBe(100);
  });

  test("adds durable jobs from a process without a disk", async () => {
    const Mails = defineQueue("mails", { schema: z.string() });
    const before = await start(folder("a"));
    const job = await (await (await start({ seeds: [before.invite()] })).open(Mails)).add("hello");
    await before.close();
    const mails = await (await start(folder("a"))).open(Mails);
    expect(await mails.get(job.id)).toMatchObject({ id: job.id });
  });

  test("rolls through three data nodes by their readiness, although it adds a collection", async () => {
    const tuning = { data: { timings: { bootstrapDelayMs: 100 } } };
    const nodes: Node[] = [];
    const deploy = async (at: number) => {
      await nodes[at]?.close();
      const seeds = nodes.filter((node) => !node.closing.aborted).map((node) => node.invite());
      const node = await start({ ...folder(`${at}`), secret, seeds, tuning });
      nodes[at] = node;
      const health = await serveHealth(node, { listen: "127.0.0.1:0" });
      const readiness = async () => (await fetch(new URL("/readyz", health.url))).text();
      return { node, readiness, [Symbol.asyncDispose]: () => health.close() };
    };
    await using first = await deploy(0);
    expect(await first.readiness()).toContain("the data node is not ready");
    await using _second = await deploy(1);
    await using _third = await deploy(2);
    await expect.poll(first.readiness).toMatch(/^ready/);
    for (const at of [2, 1, 0]) {
      await using upgraded = await deploy(at);
      const stock = await upgraded.node.open(defineMap("stock", { schema: z.number() }));
      expect(await stock.increment("upgrades")).toBe(3 - at);
      await expect.poll(upgraded.readiness).toMatch(/^ready/);
    }
    await nodes[2]?.close();
    await using successor = await deploy(3);
    await expect.poll(successor.readiness).toContain("it is new, and waits until all holders");
  });
});
