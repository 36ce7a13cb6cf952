import { World } from "@mosaik/testing";
import type { TicketRule } from "@mosaik/transport";
import {
  createNode,
  defineFunction,
  defineMap,
  definePresence,
  defineStream,
  defineTopic,
  type NodeOptions,
  silentLogger,
} from "mosaik";
import { createMemoryNetwork } from "mosaik/advanced";
import { watchNetwork } from "mosaik/operations";
import { createTestCluster } from "mosaik/testing";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { cachingEd25519 } from "../../discovery/test/caching-ed25519.ts";

const dayMs = 86_400_000;
const schema = z.string();
const Price = defineFunction<string, number>("price");
const News = defineStream("news", { schema });
const Chat = defineTopic("chat", { schema });
const Online = definePresence("online", { schema });
const Notes = defineMap("notes", { schema });

/** Servers at `/memory/1` and so on, and pages, which are nodes that do not listen. A node's number decides its key. */
function createSite() {
  const world = new World({ seed: 1 });
  const random = world.random("network");
  const network = createMemoryNetwork({ clock: world.clock(), random, latencyMs: [1, 3] });
  type Options = Pick<
    NodeOptions,
    "seeds" | "catalog" | "admit" | "tickets" | "tags" | "joinTimeoutMs"
  >;
  const starter =
    (listen?: []) =>
    async (number: number, skewMs = 0, options: Options = {}) => {
      const clock = world.clock({ skewMs });
      const node = await createNode({
        network: "site",
        seeds: ["/memory/1"],
        secretKey: new Uint8Array(32).fill(number),
        log: silentLogger,
        transport: network.transport({ address: `/memory/${number}`, listen }),
        tuning: { system: { clock, random, ed25519: cachingEd25519 } },
        ...options,
      });
      const kill = (): void => {
        network.kill(node.peer);
        clock.pause();
      };
      return { node, clock, kill };
    };
  return { world, startServer: starter(), startPage: starter([]) };
}

function simulate(run: (site: ReturnType<typeof createSite>) => Promise<void>): Promise<void> {
  const site = createSite();
  return site.world.settle(run(site), { withinMs: 150_000 });
}

async function firstOf<Item>(items: AsyncIterable<Item>): Promise<Item | undefined> {
  for await (const item of items) return item;
  return undefined;
}

describe.each([dayMs, -dayMs])("a page whose clock is %d ms ahead", (skewMs) => {
  test.each(["full", "partial"] as const)(
    "exchanges calls, items, messages and presence with a server, using a %s catalog, also after its clock is set and after restarts",
    { tags: "slow" },
    (catalog) =>
      simulate(async ({ world, startServer, startPage }) => {
        let server = await startServer(1);
        let page = await startPage(9, skewMs, { catalog });
        const exchange = async (): Promise<void> => {
          for (const [from, to] of [
            [server.node, page.node],
            [page.node, server.node],
          ] as const) {
            await using _served = from.functions.serve(Price, () => 4);
            expect(await to.functions.call(Price, "nail", { timeoutMs: 1_000 })).toBe(4);
            await using producer = from.streams.produce(News);
            await using consumer = to.streams.consume(News);
            await producer.when.subscribed();
            await producer.send("item");
            expect(await firstOf(consumer)).toBe("item");
            await using messages = await to.topics.subscribe(Chat, "room");
            await from.topics.publish(Chat, "room", "hello");
            expect(await firstOf(messages)).toMatchObject({ value: "hello" });
            await using _entry = await from.presence.track(Online, "room", "ada", "here");
            const change = await firstOf(await to.presence.watch(Online, "room"));
            expect(change?.entry.key).toBe("ada");
          }
          await world.sleep(7_000);
          expect([server, page].flatMap(({ node }) => node.status.value.problems)).toEqual([]);
        };
        await exchange();
        page.clock.step(-2 * skewMs);
        await exchange();
        page.kill();
        page = await startPage(9, -skewMs, { catalog });
        await exchange();
        server.kill();
        server = await startServer(1, 3_600_000);
        await world.sleep(15_000);
        await exchange();
      }),
  );

  test("reaches the servers whose clocks agree, even if one of its seeds has the same wrong time as the page", () =>
    simulate(async ({ world, startServer, startPage }) => {
      await startServer(1);
      (await startServer(2)).node.functions.serve(Price, () => 4);
      await startServer(3, skewMs);
      await world.sleep(1_000);
      for (const [at, catalog] of (["full", "partial", "full", "partial"] as const).entries()) {
        const { node } = await startPage(9 + at, skewMs, {
          catalog,
          seeds: ["/memory/3", "/memory/1"],
        });
        expect(await node.functions.call(Price, "nail")).toBe(4);
      }
    }));

  test(
    "is not reported as a problem, and finds the same problems in the network as a server does",
    { tags: "slow" },
    () =>
      simulate(async ({ world, startServer, startPage }) => {
        const server = await startServer(1);
        await startServer(2);
        const page = await startPage(9, skewMs);
        const watches = [server, page].map(({ node }) => watchNetwork(node));
        const expectTitles = async (titles: readonly string[]): Promise<void> => {
          await world.sleep(3_000);
          for (const watch of watches)
            expect((await watch.settle()).problems.map(({ title }) => title)).toEqual(titles);
        };
        const worker = await startServer(3, 0, { tags: ["name=worker"] });
        await expectTitles([]);
        worker.clock.step(60_000);
        await expectTitles(["The clock of worker is wrong"]);
        for (const watch of watches) watch.close();
        worker.kill();
        await world.sleep(3_000);
        const { since } = (await watchNetwork(server.node).settle()).problems[0] ?? {};
        expect(Math.abs(server.clock.now() - Number(since))).toBeLessThan(30_000);
      }),
  );

  test("sees entries expire on time in the test kit", async () => {
    await using cluster = await createTestCluster({ dataNodes: 1 });
    const page = await cluster.addNode({ listen: [], skewMs });
    expect(page.addresses).toEqual([]);
    const [connection] = page.connections.value.values();
    expect(connection?.clockAheadMs).toBeCloseTo(-skewMs, -2);
    const notes = await page.open(Notes);
    await notes.set("a", "note", { ttlMs: 5_000 });
    const replica = await notes.replica();
    expect([await notes.get("a"), replica.get("a")]).toEqual(["note", "note"]);
    await cluster.advance(6_000);
    expect([await notes.get("a"), replica.get("a")]).toEqual([undefined, undefined]);
  });
});

describe("a page that checks tickets", () => {
  const ticketUntil = (ms: number): string =>
    `head.${Buffer.from(JSON.stringify({ exp: ms / 1_000 })).toString("base64url")}.signature`;
  const admit: TicketRule = async ({ tickets: [ticket = ""] }, now) => {
    const { exp } = JSON.parse(Buffer.from(ticket.split(".")[1] ?? "", "base64url").toString());
    return now < exp * 1_000 && { until: new Date(exp * 1_000) };
  };

  test.each(["admit", "allow"])(
    "reports a problem while its wrong clock makes its %s rule refuse a valid ticket",
    (rule) =>
      simulate(async ({ world, startServer, startPage }) => {
        const server = await startServer(1, 0, {
          tickets: [ticketUntil(world.clock().now() + 3_600_000)],
        });
        const producer = server.node.streams.produce(News);
        const { node, clock } = await startPage(9, dayMs, rule === "admit" ? { admit } : {});
        node.streams.consume(
          rule === "admit" ? News : defineStream("news", { schema, allow: { produce: admit } }),
        );
        await world.sleep(3_000);
        const problem = node.status.value.problems.find(
          ({ name }) => name === "clock.refuses-ticket",
        );
        expect(problem?.message).toMatch(/86400 s ahead: set its date/);
        clock.step(-dayMs);
        await world.within(10_000, producer.when.subscribed());
        await world.sleep(1_000);
        expect(node.status.value.problems).toEqual([]);
      }),
  );

  test.each([
    ["is valid", 3_600_000, /by the clock of this device/],
    ["has expired", -1_000, /no ticket that `admit` accepts/],
  ])("names the right cause if it cannot join a seed whose ticket %s", (_, leftMs, cause) =>
    simulate(async ({ world, startServer, startPage }) => {
      await startServer(1, 0, { tickets: [ticketUntil(world.clock().now() + leftMs)] });
      await expect(startPage(9, dayMs, { admit, joinTimeoutMs: 3_000 })).rejects.toThrow(cause);
    }),
  );
});
