import type { Clock } from "@mosaik/primitives";
import { ed25519 } from "@mosaik/primitives/system";
import { World } from "@mosaik/testing";
import * as v from "valibot";
import { describe, expect, it, test } from "vitest";
import { diagnosticsLimits } from "../src/config.ts";
import { DiagnosticsProtocol } from "../src/diagnostics/wire.ts";
import {
  type ComposeNodeOptions,
  ConnectionsSection,
  composeNode,
  type DiagnosticsClient,
  type DiagnosticsOptions,
  defineAction,
  defineSection,
  diagnostics,
  NodeSection,
  type Service,
  type ServiceContext,
  type ServiceFactory,
} from "../src/index.ts";
import {
  DialsSection,
  MetricsSection,
  RefusalsSection,
  type TransferStream,
} from "../src/internal.ts";
import { createMemoryNetwork } from "../src/memory/index.ts";
import { version } from "../src/version.ts";
import { signedTicket } from "./signed-ticket.ts";

const Tally = defineSection("tally", {
  version: 1,
  value: v.object({ total: v.number(), parts: v.record(v.string(), v.number()) }),
});
const Page = defineSection("page", {
  version: 1,
  value: v.array(v.number()),
  query: v.object({ from: v.number() }),
});
const Content = defineSection("content", {
  version: 1,
  value: v.string(),
  isContent: true,
});
const Add = defineAction("tally.add", { version: 1, input: v.number(), output: v.number() });

/** A service that tells a tally. */
class TallyService implements Service {
  readonly context: ServiceContext;
  readonly parts = new Map<string, number>();
  total = 0;
  described = 0;

  constructor(context: ServiceContext) {
    this.context = context;
    context.diagnostics.addSection(Tally, () => {
      this.described += 1;
      return { total: this.total, parts: Object.fromEntries(this.parts) };
    });
    context.diagnostics.addSection(Page, ({ from }) => {
      if (from < 0) throw new Error("there is no such page");
      return Array.from({ length: from > 1_000 ? 300_000 : 3 }, (_, at) => from + at);
    });
    context.diagnostics.addSection(Content, () => "private");
    context.diagnostics.addAction(Add, (by) => {
      if (by < 0) throw new Error("only more");
      this.total += by;
      return this.total;
    });
  }

  async close(): Promise<void> {}
}

const tally: ServiceFactory<TallyService> = {
  dependencies: [],
  create: (context) => new TallyService(context),
};

const readKey = "acf34345b4d512bec12999285075b726";
const otherReadKey = "7c1e9a40b35fd8266e04c7f1a9b28d53";
const userKey = (digit: string) => ({
  localKey: async () => `${digit}3a8f0175cb94d26078f3ad1c5e96b42`,
});
const authority = ed25519.identity(new Uint8Array(32).fill(1));

type Access = Pick<
  ComposeNodeOptions,
  "admit" | "grants" | "tickets" | "authorities" | "openNetwork"
>;

class Nodes {
  readonly world = new World({ seed: 1 });
  readonly memory = createMemoryNetwork({
    clock: this.world.clock(),
    random: this.world.random("network"),
    latencyMs: [1, 3],
  });

  node(
    name: string,
    options: DiagnosticsOptions = {},
    seeds: readonly string[] = [],
    clock: Clock = this.world.clock(),
    access: Partial<Access> = { authorities: [authority.peer] },
  ) {
    return this.world.settle(
      composeNode({
        network: "diagnostics",
        transport: this.memory.transport(),
        tags: [name],
        seeds,
        ...access,
        services: { tally, diagnostics: diagnostics(options) },
        tuning: { system: { clock, random: this.world.random(name), ed25519 } },
      }),
    );
  }

  async pair(options: DiagnosticsOptions = { loopback: true }) {
    const [one, two] = [await this.node("one"), await this.node("two", options)];
    await this.world.settle(one.tally.context.connect(two.addresses[0] ?? ""));
    return { one, two };
  }
}

/** Makes a node an operator of all others for a time, with a ticket of their authority. */
async function appoint(
  { world }: Nodes,
  { context }: TallyService,
  lifetimeMs = 86_400_000,
): Promise<string> {
  const exp = Math.ceil((context.clock.now() + lifetimeMs) / 1_000);
  const claims = {
    iss: authority.peer,
    sub: context.peer,
    network: "diagnostics",
    grants: ["operate:node"],
    exp,
  };
  const ticket = signedTicket(authority, claims);
  context.showTickets([ticket]);
  await world.run(10);
  return ticket;
}

async function inspected(options: DiagnosticsOptions = {}) {
  const nodes = new Nodes();
  const { one, two } = await nodes.pair(options);
  await appoint(nodes, one.tally);
  const inspection = await nodes.world.settle(one.diagnostics.inspect(two.peer));
  return { ...nodes, world: nodes.world, one, two, inspection };
}

/** A node with a section that takes `costMs` to compute, and that counts how often it was computed. */
async function withCostlySection(costMs: number) {
  const nodes = new Nodes();
  const { world } = nodes;
  let computed = 0;
  const clock = world.clock();
  const monotonic = clock.monotonic.bind(clock);
  clock.monotonic = () => monotonic() + computed * costMs;
  const node = await nodes.node("costly", {}, [], clock);
  const Costly = defineSection("costly", { version: 1, value: v.number() });
  node.tally.context.diagnostics.addSection(Costly, () => ++computed);
  const inspection = await world.settle(node.diagnostics.inspect(node.peer));
  return { world, clock, read: () => inspection.read(Costly) };
}

describe("a read of a section", () => {
  it("shows a change that was made just after another read, or after an update for a follower", async () => {
    const { world, two, inspection } = await inspected();
    await world.settle(inspection.follow(Tally).next());
    for (const total of [1, 2, 3]) {
      two.tally.total = total;
      expect(await world.settle(inspection.read(Tally))).toMatchObject({ total });
    }
  });

  it("is current after a computation that was slow, as on a busy machine", async () => {
    const { world, read } = await withCostlySection(80);
    expect(await world.settle(read())).toBe(1);
    expect(await world.settle(read())).toBe(2);
  });

  it.each([2, 50, 400])(
    "keeps a polled section of %i ms within its share of the time",
    { tags: "slow" },
    async (costMs) => {
      const { world, clock, read } = await withCostlySection(costMs);
      const { shareMax, sectionBurstMs } = diagnosticsLimits;
      const startMs = clock.monotonic();
      for (let count = 0; count < 1_000; count++) {
        await world.settle(read());
        await world.run(50);
      }
      const spentMs = costMs * (await world.settle(read()));
      const shareMs = shareMax * (clock.monotonic() - startMs);
      expect(spentMs).toBeGreaterThan(shareMs);
      expect(spentMs).toBeLessThanOrEqual(shareMs + sectionBurstMs + costMs);
    },
  );

  it("does not compute a section again that has just failed", async () => {
    const { world, two, inspection } = await inspected();
    const Broken = defineSection("broken", { version: 1, value: v.number() });
    let computed = 0;
    two.tally.context.diagnostics.addSection(Broken, () => {
      throw new Error(`failure ${++computed}`);
    });
    await expect(world.settle(inspection.read(Broken))).rejects.toThrow("failure 1");
    await expect(world.settle(inspection.read(Broken))).rejects.toThrow("failure 1");
  });

  it("shares the computation of an asynchronous section with other reads", async () => {
    const { world, two, inspection } = await inspected();
    const Slow = defineSection("slow", { version: 1, value: v.number() });
    let computed = 0;
    two.tally.context.diagnostics.addSection(Slow, () => world.sleep(50).then(() => ++computed));
    const reads = [inspection.read(Slow), inspection.read(Slow)];
    expect(await world.settle(Promise.all(reads))).toEqual([1, 1]);
  });
});

describe("an inspection", () => {
  it("reads a section that has to wait, but cannot follow it", async () => {
    const { world, two, inspection } = await inspected();
    const Slow = defineSection("slow", { version: 1, value: v.number(), query: v.number() });
    two.tally.context.diagnostics.addSection(Slow, async (query) => {
      await world.sleep(100);
      if (query < 0) throw new Error("there is no such chunk");
      return query;
    });
    expect(await world.settle(inspection.read(Slow, { query: 7 }))).toBe(7);
    await expect(world.settle(inspection.read(Slow, { query: -1 }))).rejects.toThrow(
      "no such chunk",
    );
    await expect(world.settle(inspection.follow(Slow, { query: 7 }).next())).rejects.toThrow(
      "can be read, but not followed",
    );
  });

  it("stops following a section that grows without end, but not one that keeps changing", async () => {
    const { world, two, inspection } = await inspected();
    const following = inspection.follow(Tally);
    const { parts } = two.tally;
    const addPart = (number: number) => {
      parts.set(String(number).repeat(300_000), number);
      return world.settle(following.next());
    };
    for (let number = 0; number < 10; number++) {
      parts.clear();
      await addPart(number);
    }
    const growing = async () => {
      for (let number = 0; number < 9; number++) await addPart(number);
    };
    await expect(growing()).rejects.toMatchObject({ code: "TOO_LARGE" });
  });

  it("reads what a node says of itself, its connections and its dials", async () => {
    const { world, one, two, inspection } = await inspected();
    expect(await world.settle(inspection.read(NodeSection))).toMatchObject({
      network: "diagnostics",
      peer: two.peer,
      tags: ["two"],
      services: ["tally", "diagnostics"],
      packages: { "@mosaik/transport": version },
      runtime: expect.stringMatching(/^(Node|Mozilla)/),
    });
    const connections = await world.settle(inspection.read(ConnectionsSection));
    expect(connections[one.peer]).toMatchObject({ direction: "inbound", path: "direct" });
    const traffic = connections[one.peer]?.protocols[DiagnosticsProtocol.id];
    expect(traffic).toMatchObject({ links: 1 });
    expect(traffic?.bytesSent).toBeGreaterThan(100);
    const own = await world.settle(one.diagnostics.inspect(one.peer));
    const dials = Object.values(await world.settle(own.read(DialsSection)));
    expect(dials).toMatchObject([[{ ok: true }]]);
  });

  it("reads what a node measures", async () => {
    const { world, inspection } = await inspected();
    await world.run(5_000);
    const metrics = await world.settle(inspection.read(MetricsSection));
    const {
      mosaik_connections: connections,
      mosaik_connections_opened_total: opened,
      mosaik_round_trip_seconds: roundTrip,
    } = metrics;
    expect(connections).toMatchObject({ kind: "gauge", numbers: { "": 1 } });
    expect(opened).toMatchObject({
      label: "direction",
      numbers: { inbound: 1 },
    });
    const { distributions, buckets } = roundTrip ?? {};
    expect(distributions?.[""]?.count).toBeGreaterThan(1);
    expect(distributions?.[""]?.atMost).toHaveLength(buckets?.length ?? 0);
  });

  it("tells why a dial failed", async () => {
    const { world, one } = await inspected();
    await expect(world.settle(one.tally.context.connect("/memory/999"))).rejects.toMatchObject({
      code: "UNAVAILABLE",
      detail: "unreachable",
    });
    const own = await world.settle(one.diagnostics.inspect(one.peer));
    const dials = await world.settle(own.read(DialsSection));
    expect(dials["/memory/999"]).toMatchObject([
      {
        ok: false,
        code: "UNAVAILABLE",
        detail: "unreachable",
        tried: [{ address: "/memory/999" }],
      },
    ]);
  });

  it("follows a section: first the whole, then what changed, and nothing where nothing did", async () => {
    const { world, two, inspection } = await inspected();
    const seen: { total: number; parts: Record<string, number> }[] = [];
    const stop = new AbortController();
    const following = (async () => {
      for await (const value of inspection.follow(Tally, { signal: stop.signal })) seen.push(value);
    })();
    following.catch(() => {});
    const until = (count: number) => world.runUntil(() => seen.length >= count);
    await until(1);
    two.tally.parts.set("a", 1);
    await until(2);
    two.tally.total = 5;
    two.tally.parts.set("b", 2);
    two.tally.parts.delete("a");
    await until(3);
    await world.run(5_000);
    expect(seen).toEqual([
      { total: 0, parts: {} },
      { total: 0, parts: { a: 1 } },
      { total: 5, parts: { b: 2 } },
    ]);
    stop.abort();
    await expect(world.settle(following)).resolves.toBeUndefined();
    const described = two.tally.described;
    await world.run(5_000);
    expect(two.tally.described).toBe(described);
  });

  it("answers a query, and says why it does not", async () => {
    const { world, inspection } = await inspected();
    const read = (from: number) => world.settle(inspection.read(Page, { query: { from } }));
    expect(await read(7)).toEqual([7, 8, 9]);
    await expect(read(-1)).rejects.toMatchObject({
      code: "HANDLER_FAILED",
      message: "there is no such page",
    });
    await expect(read(5_000)).rejects.toMatchObject({ code: "TOO_LARGE" });
    await expect(
      world.settle(inspection.read(Page, { query: { from: "x" } as never })),
    ).rejects.toMatchObject({ code: "INVALID_VALUE" });
    const newer = { ...Page, version: 2 };
    await expect(
      world.settle(inspection.read(newer, { query: { from: 1 } })),
    ).rejects.toMatchObject({ code: "UNSUPPORTED", detail: "section" });
    expect(await read(1)).toEqual([1, 2, 3]);
  });

  it("tells the events that are kept, then each that comes, and counts those that are forgotten", async () => {
    const { world, two, inspection } = await inspected();
    const { diagnostics: own } = two.tally.context;
    own.emit("first", { n: 1 });
    const events = inspection.events()[Symbol.asyncIterator]();
    expect((await world.settle(events.next())).value).toMatchObject({
      name: "connection.opened",
      facts: { direction: "inbound" },
    });
    expect((await world.settle(events.next())).value).toMatchObject({
      kind: "event",
      sequence: 2,
      name: "first",
      facts: { n: 1 },
    });
    const extra = 10;
    for (let n = 0; n < diagnosticsLimits.eventsMax + extra; n++) own.emit("many", { n });
    expect((await world.settle(events.next())).value).toEqual({ kind: "missed", count: extra });
    expect((await world.settle(events.next())).value).toMatchObject({ facts: { n: extra } });
    const late = inspection.events({ after: diagnosticsLimits.eventsMax + extra + 1 });
    const [last] = [await world.settle(late[Symbol.asyncIterator]().next())];
    expect(last?.value).toMatchObject({ facts: { n: diagnosticsLimits.eventsMax + extra - 1 } });
  });

  it("cuts a long text in an event, and goes on with the next event", async () => {
    const { world, two, inspection } = await inspected();
    const { diagnostics: own } = two.tally.context;
    own.emit("long", { reason: "x".repeat(2_000) });
    own.emit("short");
    const events = inspection.events({ after: 1 })[Symbol.asyncIterator]();
    const facts = { reason: "x".repeat(512) };
    expect((await world.settle(events.next())).value).toMatchObject({ name: "long", facts });
    expect((await world.settle(events.next())).value).toMatchObject({ name: "short" });
  });

  it("tells no events to a reader whose signal has already aborted", async () => {
    const { inspection } = await inspected();
    const events = inspection.events({ signal: AbortSignal.abort() })[Symbol.asyncIterator]();
    expect((await events.next()).done).toBe(true);
  });

  it("acts for an operator until its ticket expires", async () => {
    const nodes = new Nodes();
    const { world } = nodes;
    const { one, two } = await nodes.pair();
    await appoint(nodes, one.tally, 60_000);
    const inspection = await world.settle(one.diagnostics.inspect(two.peer));
    expect(inspection.mayAct).toBe(true);
    expect(await world.settle(inspection.act(Add, 4))).toBe(4);
    await expect(world.settle(inspection.act(Add, -1))).rejects.toMatchObject({
      code: "HANDLER_FAILED",
      message: "only more",
    });
    const content = inspection.follow(Content, { everyMs: 3_600_000 });
    expect((await world.settle(content.next())).value).toBe("private");
    const ended = content.next().catch(({ code }) => code);
    await world.run(62_000);
    expect(await Promise.race([ended, Promise.resolve("still followed")])).toBe("NOT_ALLOWED");
    await expect(world.settle(inspection.act(Add, 1))).rejects.toMatchObject({
      code: "NOT_ALLOWED",
      message: 'acting through diagnostics needs the grant "operate:node"',
    });
    expect(two.tally.total).toBe(4);
  });

  it("says that an action may have run if the connection ends before its answer", async () => {
    const { world, two, inspection } = await inspected({ readKey });
    const acting = inspection.act(Add, 4);
    inspection.close();
    await expect(world.settle(acting)).rejects.toMatchObject({ code: "UNKNOWN_OUTCOME" });
    await expect(inspection.act(Add, 1)).rejects.toMatchObject({ code: "UNAVAILABLE" });
    await world.run(1_000);
    expect(two.tally.total).toBe(4);
  });

  it("ends what is open when it is closed, or the node goes", async () => {
    const { world, one, two, inspection } = await inspected();
    const events = inspection.events()[Symbol.asyncIterator]();
    inspection.close();
    inspection.close();
    expect((await world.settle(events.next())).done).toBe(true);
    await expect(inspection.read(Tally)).rejects.toMatchObject({
      code: "UNAVAILABLE",
      detail: "connection-lost",
    });
    const other = await world.settle(one.diagnostics.inspect(two.peer));
    const next = other.follow(Tally)[Symbol.asyncIterator]();
    await world.settle(next.next());
    const waiting = next.next();
    waiting.catch(() => {});
    await world.settle(two.close());
    await expect(world.settle(waiting)).rejects.toMatchObject({
      code: "UNAVAILABLE",
      detail: "connection-lost",
    });
  });
});

describe("the entrance", () => {
  const refused = { code: "NOT_ALLOWED", detail: "diagnostics-key" };

  /** Starts a node, and a client that has a local address, as all nodes in memory do. */
  async function visit(
    options: DiagnosticsOptions,
    access: Access,
    ofClient: DiagnosticsOptions = {},
  ) {
    const nodes = new Nodes();
    const { world } = nodes;
    const node = await nodes.node("node", options, [], world.clock(), access);
    const client = await nodes.node("client", ofClient);
    await world.settle(client.connect(node.addresses[0] ?? ""));
    return { world, node, inspect: () => world.settle(client.diagnostics.inspect(node.peer)) };
  }

  it("is open to a local address on a node without any key, unless that is switched off", async () => {
    const [open, shut] = [await visit({}, {}), await visit({ loopback: false }, {})];
    expect(await open.inspect()).toMatchObject({ mayAct: false, mayReadData: false });
    await expect(shut.inspect()).rejects.toMatchObject(refused);
  });

  it.each<[string, DiagnosticsOptions, Access]>([
    ["a read key", { readKey }, {}],
    ["admit", {}, { admit: () => true }],
    ["grants", {}, { grants: {} }],
    ["a ticket", {}, { tickets: ["{}"] }],
    ["authorities", {}, { authorities: [authority.peer] }],
    ["openNetwork", {}, { openNetwork: true }],
  ])(
    "of a node with %s is open to its user, and to a local address only on request",
    async (_, options, access) => {
      const own = { ...options, ...userKey("a") };
      const refusal = (await visit(own, access, userKey("b"))).inspect();
      await expect(refusal).rejects.toMatchObject(refused);
      await expect(refusal).rejects.toThrow("`diagnostics: { loopback: true }` (--trust-loopback)");
      expect((await (await visit(own, access, userKey("a"))).inspect()).closed).toBe(false);
      expect((await (await visit({ ...own, loopback: true }, access)).inspect()).closed).toBe(
        false,
      );
    },
  );

  it("closes to a local address when the node gets its first ticket", async () => {
    const { world, node, inspect } = await visit({}, {});
    const inspection = await inspect();
    node.tally.context.showTickets(["{}"]);
    await world.run(100);
    expect(inspection.closed).toBe(true);
  });

  it("is open to the read key although the keys of the users are damaged", async () => {
    const options = { readKey, localKey: async () => "" };
    expect((await (await visit(options, {}, options)).inspect()).closed).toBe(false);
  });

  it("lets clients on this machine read content only with the key of their user", async () => {
    const nodes = new Nodes();
    const node = await nodes.node("node", { readKey, loopback: true, ...userKey("a") });
    const ask = async (options: DiagnosticsOptions, key?: string): Promise<unknown> => {
      const client = await nodes.node("client", options);
      await nodes.world.settle(client.tally.context.connect(node.addresses[0] ?? ""));
      const given = key === undefined ? {} : { readKey: key };
      const inspection = await nodes.world.settle(client.diagnostics.inspect(node.peer, given));
      expect(await nodes.world.settle(inspection.read(Tally))).toMatchObject({ total: 0 });
      const next = inspection.follow(Content)[Symbol.asyncIterator]().next();
      const followed = await nodes.world.settle(next.catch(({ code }) => ({ value: code })));
      const read = inspection.read(Content).catch(({ code }) => code);
      expect(await nodes.world.settle(read)).toBe(followed.value);
      return followed.value;
    };
    const code = "NOT_ALLOWED";
    expect([
      await ask({}),
      await ask(userKey("b")),
      await ask({}, otherReadKey),
      await ask({}, readKey),
    ]).toEqual([code, code, code, code]);
    for (const key of [undefined, readKey, otherReadKey])
      expect(await ask(userKey("a"), key)).toBe("private");
    const own = await nodes.world.settle(node.diagnostics.inspect(node.peer));
    expect(await nodes.world.settle(own.read(Content))).toBe("private");
  });

  it.each([
    ["lets its user", {}, ["private", 1]],
    [
      "that checks grants does not let its user",
      { grants: { "*": [] } },
      ["NOT_ALLOWED", "NOT_ALLOWED"],
    ],
  ])("of a node %s read content, or run an action for that user", async (_, access, expected) => {
    const nodes = new Nodes();
    const { world } = nodes;
    // Without the read key, the node would have no protection, and its user could do more anyway.
    const node = await nodes.node("node", { readKey, ...userKey("a") }, [], world.clock(), access);
    const Echo = defineAction("echo", { version: 1, input: v.number(), output: v.number() });
    const rules = { isRestricted: () => true, allowsSameUser: () => true };
    node.tally.context.diagnostics.addSameUserAction(Echo, (input) => input, rules);
    const client = await nodes.node("client", userKey("a"));
    await world.settle(client.tally.context.connect(node.addresses[0] ?? ""));
    const inspection = await world.settle(client.diagnostics.inspect(node.peer));
    const attempts = [inspection.read(Content), inspection.act(Echo, 1)];
    const outcomes = Promise.all(attempts.map((attempt) => attempt.catch(({ code }) => code)));
    expect(await world.settle(outcomes)).toEqual(expected);
  });

  it("gives a node with the same settings neither actions nor content", async () => {
    const nodes = new Nodes();
    const settings = { loopback: false, readKey };
    const [one, two] = [await nodes.node("one", settings), await nodes.node("two", settings)];
    await nodes.world.settle(one.tally.context.connect(two.addresses[0] ?? ""));
    const inspection = await nodes.world.settle(one.diagnostics.inspect(two.peer));
    const lacking = { code: "NOT_ALLOWED", detail: "diagnostics-grant" };
    await expect(nodes.world.settle(inspection.act(Add, 1))).rejects.toMatchObject(lacking);
    await expect(nodes.world.settle(inspection.read(Content))).rejects.toMatchObject(lacking);
    const wrong = one.diagnostics.inspect(two.peer, { readKey: otherReadKey });
    await expect(nodes.world.settle(wrong)).rejects.toMatchObject(refused);
  });

  it("lets an operator in without a key, and closes within a second after its ticket has expired", async () => {
    const nodes = new Nodes();
    const { one, two } = await nodes.pair({ loopback: false });
    await appoint(nodes, one.tally, 5_000);
    const inspection = await nodes.world.settle(one.diagnostics.inspect(two.peer));
    expect(await nodes.world.settle(inspection.read(Content))).toBe("private");
    await nodes.world.run(7_000);
    expect(inspection.closed).toBe(true);
  });

  it("takes the key that an invite brought, where none is given", async () => {
    const nodes = new Nodes();
    const two = await nodes.node("two", { loopback: false, readKey });
    const reader = await nodes.node("reader", {}, [two.invite({ readKey })]);
    const without = await nodes.node("without", {}, [two.invite()]);
    const ask = async (from: typeof two): Promise<DiagnosticsClient> => {
      await nodes.world.settle(from.tally.context.connect(two.addresses[0] ?? ""));
      return nodes.world.settle(from.diagnostics.inspect(two.peer));
    };
    expect((await ask(reader)).mayAct).toBe(false);
    await expect(ask(without)).rejects.toMatchObject(refused);
  });

  it("does not say the keys to anybody", async () => {
    const nodes = new Nodes();
    const two = await nodes.node("two", { readKey });
    const guest = await nodes.node("guest", {}, [two.invite({ readKey })]);
    expect(() => two.invite({ readKey: "guess" })).toThrow(/^readKey could be guessed/);
    for (const node of [two, guest]) {
      const inspection = await nodes.world.settle(node.diagnostics.inspect(node.peer));
      for (const section of [NodeSection, ConnectionsSection, DialsSection, RefusalsSection]) {
        const told = JSON.stringify(await nodes.world.settle(inspection.read(section as never)));
        expect(told).not.toMatch(new RegExp(`mosaik:|${readKey}`));
      }
    }
  });

  it("has room for so many of one peer", async () => {
    const nodes = new Nodes();
    const { one, two } = await nodes.pair();
    const inspect = () => nodes.world.settle(one.diagnostics.inspect(two.peer));
    const { clientsPerPeerMax } = diagnosticsLimits;
    const open = [];
    for (let count = 0; count < clientsPerPeerMax; count++) open.push(await inspect());
    await expect(inspect()).rejects.toMatchObject({ data: { reason: { name: "overloaded" } } });
    open[0]?.close();
    await nodes.world.run(1_000);
    expect((await inspect()).closed).toBe(false);
  });

  it("gives a node that looks into itself the time that it takes on a busy machine", async () => {
    const { world, memory } = new Nodes();
    const clock = world.clock();
    const busy: Clock = {
      now: () => clock.now(),
      monotonic: () => clock.monotonic(),
      after: (ms, run) => clock.after(ms, run),
      soon: (run) => void clock.after(diagnosticsLimits.credentialsTimeoutMs + 1_000, run),
      load: (importing) => importing,
    };
    const node = await world.settle(
      composeNode({
        network: "diagnostics",
        transport: memory.transport(),
        services: { diagnostics: diagnostics() },
        tuning: { system: { clock: busy, random: world.random("busy"), ed25519 } },
      }),
      { withinMs: 60_000 },
    );
    const own = await world.settle(node.diagnostics.inspect(node.peer), { withinMs: 60_000 });
    expect(own.closed).toBe(false);
  });

  it("closes to those who begin and do not go on, and to those who do not begin", async () => {
    const nodes = new Nodes();
    const { one, two } = await nodes.pair();
    const link = await nodes.world.settle(one.tally.context.open(DiagnosticsProtocol, two.peer));
    const ends: string[] = [];
    link.listen({ message: () => {}, closed: ({ name }) => ends.push(name) });
    link.send({ kind: "hello", nonce: new Uint8Array(32) });
    await nodes.world.run(diagnosticsLimits.credentialsTimeoutMs + 100);
    const rude = await nodes.world.settle(one.tally.context.open(DiagnosticsProtocol, two.peer));
    rude.listen({ message: () => {}, closed: ({ name }) => ends.push(name) });
    rude.send({ kind: "read", id: 1, name: "node", version: 1 });
    await nodes.world.run(100);
    expect(ends).toEqual(["timeout", "protocol-violation"]);
  });
});

describe("a greedy inspector", () => {
  it("has sections made no more often than others, however many there are", async () => {
    const nodes = new Nodes();
    const { one, two } = await nodes.pair();
    const stop = new AbortController();
    for (let count = 0; count < diagnosticsLimits.clientsPerPeerMax; count++) {
      const inspection = await nodes.world.settle(one.diagnostics.inspect(two.peer));
      void (async () => {
        for await (const _ of inspection.follow(Tally, { everyMs: 1, signal: stop.signal }));
      })().catch(() => {});
    }
    await nodes.world.run(10_000);
    stop.abort();
    expect(two.tally.described).toBeLessThanOrEqual(10_000 / diagnosticsLimits.freshMs + 2);
    expect(two.tally.described).toBeGreaterThan(50);
  });

  it("is told that it asks too much, and others are answered", async () => {
    const { world, one, two, inspection } = await inspected();
    const answers = Array.from({ length: diagnosticsLimits.requestsBurst + 50 }, () =>
      inspection.read(Tally).then(
        () => "told",
        ({ code }) => code as string,
      ),
    );
    const told = await world.settle(Promise.all(answers));
    expect(told.filter((outcome) => outcome === "OVERLOADED").length).toBeGreaterThan(40);
    const other = await world.settle(one.diagnostics.inspect(two.peer));
    expect(await world.settle(other.read(Tally))).toMatchObject({ total: 0 });
  });
});

test("a key that can be guessed is refused", () => {
  expect(() => diagnostics({ readKey: "short" })).toThrow(RangeError);
});

describe("a forwarded connection", () => {
  /** The node in the middle is an operator of the last node, knows its read key, and runs on the same machine. */
  async function chain() {
    const nodes = new Nodes();
    const { one, two } = await nodes.pair({ readKey });
    const three = await nodes.node("three", { readKey });
    await nodes.world.settle(two.tally.context.connect(three.addresses[0] ?? ""));
    await appoint(nodes, two.tally, 600_000);
    const inspect = (key?: string, peer = three.peer) =>
      one.diagnostics.inspect(peer, { readKey: key, via: two.peer });
    /** Another client of the node in the middle. */
    const inspectFromAnother = async () => {
      const other = await nodes.node("other", { readKey });
      await nodes.world.settle(other.tally.context.connect(two.addresses[0] ?? ""));
      return nodes.world.settle(other.diagnostics.inspect(three.peer, { readKey, via: two.peer }));
    };
    return { world: nodes.world, nodes, one, two, three, inspect, inspectFromAnother };
  }

  it("shows the state of a node, but lends no right of the node in the middle", async () => {
    const { world, two, inspect } = await chain();
    const refused = { code: "NOT_ALLOWED" };
    await expect(world.settle(inspect())).rejects.toMatchObject(refused);
    await expect(world.settle(inspect(undefined, two.peer))).rejects.toMatchObject(refused);
    const client = await world.settle(inspect(readKey));
    expect((await world.settle(client.read(NodeSection))).tags).toContain("three");
    await expect(world.settle(client.read(Content))).rejects.toMatchObject(refused);
    await expect(world.settle(client.act(Add, 1))).rejects.toMatchObject(refused);
  });

  it.each([
    ["its read key, although the forwarder also knows its user", readKey, "b", true],
    ["its user, although its read key is wrong", otherReadKey, "a", true],
    ["neither, although the forwarder knows its user and the read key", otherReadKey, "b", false],
  ])("gives a client the rights of %s", async (_, key, userOfTarget, mayRead) => {
    const nodes = new Nodes();
    const { world } = nodes;
    const tool = await nodes.node("tool", { readKey: key, ...userKey("a") });
    const forwarder = await nodes.node("forwarder", { readKey, ...userKey("a") });
    const target = await nodes.node("target", {
      readKey,
      loopback: true,
      ...userKey(userOfTarget),
    });
    for (const node of [tool, target])
      await world.settle(node.connect(forwarder.addresses[0] ?? ""));
    const inspecting = world.settle(tool.diagnostics.inspect(target.peer, { via: forwarder.peer }));
    const refused = { code: "NOT_ALLOWED" };
    if (!mayRead) return await expect(inspecting).rejects.toMatchObject(refused);
    const client = await inspecting;
    expect((await world.settle(client.read(NodeSection))).tags).toContain("target");
    await expect(world.settle(client.read(Content))).rejects.toMatchObject(refused);
  });

  it("tells a node without diagnostics from a forwarder without them", async () => {
    const { world, nodes, one, two, three, inspect } = await chain();
    const bare = await world.settle(
      composeNode({
        network: "diagnostics",
        transport: nodes.memory.transport(),
        services: {},
        tuning: { system: { clock: world.clock(), random: world.random("bare"), ed25519 } },
      }),
    );
    for (const node of [one, two]) await world.settle(node.connect(bare.addresses[0] ?? ""));
    await expect(world.settle(inspect(readKey, bare.peer))).rejects.toMatchObject({
      code: "UNSUPPORTED",
      detail: "protocol",
    });
    const through = one.diagnostics.inspect(three.peer, { readKey, via: bare.peer });
    await expect(world.settle(through)).rejects.toMatchObject({ code: "UNAVAILABLE" });
  });

  it("does not count against the limit of its client, and frees both links when it closes", async () => {
    const { world, nodes, two, three, inspect } = await chain();
    const peers = [two.peer, three.peer];
    while (peers.length < 6) {
      const far = await nodes.node(`far ${peers.length}`, { readKey });
      peers.push(await world.settle(two.tally.context.connect(far.addresses[0] ?? "")));
    }
    for (let round = 0; round < 6; round++) {
      const opening = [...peers, ...peers].map((peer) => inspect(readKey, peer));
      for (const client of await world.settle(Promise.all(opening))) client.close();
      await world.run(100);
    }
  });

  it("is still possible while another client asks for all links to the same node", async () => {
    const { world, inspect, inspectFromAnother } = await chain();
    for (let count = 0; count < diagnosticsLimits.clientsPerPeerMax; count++)
      await world.settle(Promise.allSettled([inspect(readKey)]));
    expect((await inspectFromAnother()).closed).toBe(false);
  });

  it("is still possible while another client asks for all links that are forwarded", async () => {
    const { world, one, two, inspectFromAnother } = await chain();
    for (let count = 0; count < diagnosticsLimits.forwardedMax; count++) {
      const link = await world.settle(one.tally.context.open(DiagnosticsProtocol, two.peer));
      link.listen({ message: () => {}, closed: () => {} });
      link.send({ kind: "hello", nonce: new Uint8Array(32), to: String(count).padStart(64, "0") });
    }
    expect((await inspectFromAnother()).closed).toBe(false);
  });
});

describe.each(["download", "upload"] as const)("a transfer in the direction %s", (direction) => {
  const Endless = { name: "endless", version: 1, direction, input: v.void(), output: v.void() };
  const part = new Uint8Array(100_000);

  /** An operator for ten seconds, and a transfer whose reader takes one part per second. */
  async function setUp() {
    const nodes = new Nodes();
    const { world } = nodes;
    const { one, two } = await nodes.pair();
    const counts = { written: 0, read: 0 };
    const write = async (stream: TransferStream) => {
      for (; counts.written < 1_000; counts.written++) await stream.write(part);
    };
    const read = async (stream: TransferStream) => {
      for (; await stream.read(); counts.read++) await world.sleep(1_000);
    };
    const [serve, use] = direction === "download" ? [write, read] : [read, write];
    two.tally.context.diagnostics.addTransfer(Endless, (_, stream) => serve(stream));
    await appoint(nodes, one.tally, 10_000);
    const client = await world.settle(one.diagnostics.inspect(two.peer));
    const start = () =>
      use(client.transfer(Endless, undefined, undefined).stream).catch((error) => error.code);
    return { world, client, counts, start };
  }

  test("keeps its writer one window ahead of its reader", async () => {
    const { world, counts, start } = await setUp();
    void start();
    await world.run(5_500);
    const window = Math.floor(diagnosticsLimits.transferWindowBytes / part.byteLength);
    expect(counts).toEqual({ read: 5, written: 5 + window });
  });

  test("ends with the client's right, and cannot be started again", async () => {
    const { world, client, counts, start } = await setUp();
    expect(await world.settle(start())).toBe("NOT_ALLOWED");
    expect(await world.settle(start())).toBe("NOT_ALLOWED");
    expect(counts.read).toBeGreaterThan(8);
    expect(counts.read).toBeLessThan(13);
    expect(client.closed).toBe(false);
  });

  test("is refused beyond the limit of a client, and as a plain action", async () => {
    const { world, client, start } = await setUp();
    for (let count = 0; count < diagnosticsLimits.transfersMax; count++) void start();
    expect(await world.settle(start())).toBe("OVERLOADED");
    await expect(world.settle(client.act(Endless, undefined))).rejects.toMatchObject({
      code: "UNSUPPORTED",
    });
  });
});
