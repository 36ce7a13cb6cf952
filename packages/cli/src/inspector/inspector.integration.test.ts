import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { getRequestListener } from "@hono/node-server";
import { superjsonText } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import { openByName, readEntries, revisionOf } from "@mosaik/store/internal";
import { LogNamespacesAction } from "@mosaik/transport/internal";
import compression from "compression";
import express from "express";
import session from "express-session";
import Fastify, { type FastifyRequest } from "fastify";
import { type Context, Hono } from "hono";
import { createLogger, createNode, defineMap } from "mosaik";
import * as v from "valibot";
import { afterAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { pageAt } from "../../test/page.ts";
import { inspectorLimits } from "./config.ts";
import type { InspectorUser } from "./handler.ts";
import { createInspector, createInspectorFrom, type InspectorOptions } from "./inspector.ts";
import { procedures } from "./procedures/index.ts";
import type { FeedMessage } from "./wire.ts";

const folder = mkdtempSync(join(tmpdir(), "mosaik-page-"));
mkdirSync(join(folder, "assets"));
writeFileSync(join(folder, "index.html"), '<script src="./assets/page.js"></script>');
writeFileSync(join(folder, "assets/page.js"), "the script");

const logged: unknown[] = [];
const shop = { network: "mounted", secret: randomBytes(32).toString("hex"), mdns: false };
const station = await createNode({ ...shop, listen: ["127.0.0.1:0"], data: "memory", founders: 1 });
const seeds = [station.invite()];
const log = createLogger((level, _name, _message, facts) => void logged.push({ level, facts }));
const node = await createNode({ ...shop, listen: [], seeds, log });
await node.discovery.when.discovered({ atLeast: 1 });
afterAll(() => Promise.all([node.close(), station.close()]));

const readNode = { peer: station.peer, name: "logs", version: 1 };
const { name, version } = LogNamespacesAction;
const switchLogs = { peer: station.peer, version, name, input: { namespaces: "" } };
const isStationOpen = (message: FeedMessage): boolean =>
  message.kind === "access" && message.peer === station.peer;
const never = (): boolean => false;

const users: Readonly<Record<string, InspectorUser>> = {
  ann: { user: "ann", access: "change" },
  bob: { user: "bob", access: "read" },
};
const userOf = (cookie: string | null | undefined) => users[cookie?.replace("user=", "") ?? ""];
const as = (user: string) => ({ cookie: `user=${user}` });

function mount<Incoming>(authorize: InspectorOptions<Incoming>["authorize"], on = node) {
  const inspector = createInspectorFrom(() => folder, on, { authorize });
  onTestFinished(inspector.close);
  return inspector;
}

async function listen(listener: RequestListener): Promise<{ server: Server; url: string }> {
  const server = createServer(listener);
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/admin/jobs/` };
}

/** A server that passes standard requests to the inspector, as Next.js does. */
function serveFetch(authorize: InspectorOptions["authorize"], on = node) {
  const inspector = mount(authorize, on);
  const options = { overrideGlobalObjects: false };
  return listen(getRequestListener((request) => inspector.fetch(request), options));
}
const byCookie = (request: Request) => userOf(request.headers.get("cookie"));

const servers = {
  "Express, behind compression and a body parser": () => {
    const inspector = mount((_, request: express.Request) => userOf(request.get("cookie")));
    const before = [compression({ threshold: 0 }), express.json()];
    return listen(express().use(before).use("/admin/jobs", inspector.handle));
  },
  "Express, behind a parser of raw bodies": () => {
    const inspector = mount((_, request: express.Request) => userOf(request.get("cookie")));
    return listen(
      express()
        .use(express.raw({ type: "*/*" }))
        .use("/admin/jobs", inspector.handle),
    );
  },
  Fastify: async () => {
    const inspector = mount((_, request: FastifyRequest) => userOf(request.headers.cookie));
    const app = Fastify()
      .all("/admin/jobs", inspector.handle)
      .all("/admin/jobs/*", inspector.handle);
    await app.ready();
    return listen(app.routing);
  },
  "Fastify, without a type annotation": async () => {
    const inspector = createInspectorFrom(() => folder, node, {
      authorize: (request) => userOf(request.headers.get("cookie")),
    });
    onTestFinished(inspector.close);
    const app = Fastify()
      .all("/admin/jobs", inspector.handle)
      .all("/admin/jobs/*", inspector.handle);
    await app.ready();
    return listen(app.routing);
  },
  Hono: () => {
    type Env = { Variables: { user: InspectorUser | undefined } };
    const inspector = mount((_, context: Context<Env>) => context.get("user"));
    const app = new Hono<Env>()
      .use((context, next) => {
        context.set("user", userOf(context.req.header("cookie")));
        return next();
      })
      .all("/admin/jobs/*", (context) => inspector.fetch(context));
    return listen(getRequestListener(app.fetch, { overrideGlobalObjects: false }));
  },
  "a server of standard requests": () => serveFetch(byCookie),
};

describe.each(Object.entries(servers))("mounted in %s", (_, start) => {
  test("the page finds its files with and without a slash at the end of its address", async () => {
    const { url } = await start();
    for (const address of [url, url.slice(0, -1), `${url.slice(0, -1)}?s=queues&sel=a/b.js`]) {
      const page = await fetch(address, { headers: as("bob"), redirect: "error" });
      expect(page.headers.get("content-security-policy")).toContain("default-src 'none'");
      const [, link = ""] = /src="(.*?)"/.exec(await page.text()) ?? [];
      const script = await fetch(new URL(link, address), { headers: as("bob") });
      expect(await script.text()).toBe("the script");
    }
  });

  test("a stranger gets neither the page, nor its files, nor data", async () => {
    const { url } = await start();
    for (const path of ["", "assets/page.js"]) expect((await fetch(url + path)).status).toBe(403);
    const page = pageAt(url, as("eve"));
    expect(await page.call("node.read", readNode)).toMatchObject({ status: 403, ok: false });
    await expect(page.feed()).rejects.toThrow("status 403");
  });

  test("a user gets an uncompressed feed, and can read a node's diagnostics and run its actions", async () => {
    const page = pageAt((await start()).url, as("ann"));
    using feed = await page.feed();
    expect(await feed.until(isStationOpen)).toMatchObject({
      access: { state: "open", actions: expect.arrayContaining([name]) },
    });
    expect(feed.headers.get("content-encoding")).toBeNull();
    expect(await page.call("node.read", readNode)).toMatchObject({ ok: true });
    expect(await page.call("node.act", switchLogs)).toMatchObject({ ok: true });
  });
});

describe("who may do what", () => {
  test("createInspector throws without the option authorize", () => {
    // @ts-expect-error The option is required.
    expect(() => createInspector(node, {})).toThrow(/authorize must be a function/);
    // @ts-expect-error So are the options.
    expect(() => createInspector(node)).toThrow(/authorize must be a function/);
  });

  test.each<[string, () => unknown]>([
    ["true", () => true],
    ["nothing", () => undefined],
    ["a word", () => "change"],
    ["a user without access", () => ({ user: "ann" })],
    ["access without a user", () => ({ user: undefined, access: "change" })],
    ["an unknown access", () => ({ user: "ann", access: "admin" })],
    ["a response", () => Response.redirect("http://localhost/login")],
    ["a rejection", () => Promise.reject(new Error("the database is down"))],
  ])("%s from authorize is a refusal", async (_, authorize) => {
    const response = await fetch(
      (await serveFetch(authorize as InspectorOptions["authorize"])).url,
    );
    expect(response.status).toBe(403);
    expect(await response.text()).not.toContain("database");
  });

  test("the inspector sends nothing more if authorize has already sent a response", async () => {
    const inspector = mount((_, request: express.Request) => void request.res?.redirect("/login"));
    const errors = vi.spyOn(console, "error");
    onTestFinished(() => errors.mockRestore());
    const handled = Promise.withResolvers<void>();
    const { url } = await listen(
      express().use((request, response) => handled.resolve(inspector.handle(request, response))),
    );
    expect((await fetch(url, { redirect: "manual" })).status).toBe(302);
    await handled.promise;
    expect(errors).not.toHaveBeenCalled();
  });

  test("a user who may only read is told so, and no handmade request changes anything", async () => {
    const page = pageAt((await serveFetch(byCookie)).url, as("bob"));
    using feed = await page.feed();
    expect(await feed.until(({ kind }) => kind === "rights")).toMatchObject({
      whyReadOnly:
        "You may read here, but not change anything. Ask an administrator for that right.",
    });
    expect(await feed.until(isStationOpen)).not.toHaveProperty("access.actions");
    expect(await page.call("node.read", readNode)).toMatchObject({ ok: true });
    const changes = Object.entries(procedures).filter(([, { kind }]) => kind === "change");
    expect(changes.length).toBeGreaterThan(0);
    for (const [name] of changes) {
      expect(await page.call(name, switchLogs), name).toMatchObject({ code: "NOT_ALLOWED" });
    }
  });

  test("not even a user who may change can make or restore a backup", async () => {
    const page = pageAt((await serveFetch(byCookie)).url, as("ann"));
    const asked = { "node.read": "groups.snapshot", "node.act": "groups.restore" };
    for (const [procedure, name] of Object.entries(asked)) {
      expect(await page.call(procedure, { ...readNode, name })).toMatchObject({
        code: "INVALID_VALUE",
        message: expect.stringContaining(`but received "${name}"`),
      });
    }
  });

  test("a change is logged with its user", async () => {
    const page = pageAt((await serveFetch(byCookie)).url, as("ann"));
    logged.length = 0;
    await page.call("node.act", switchLogs);
    const facts = { user: "ann", procedure: "node.act", input: superjsonText(switchLogs) };
    expect(logged).toContainEqual({ level: "info", facts: expect.objectContaining(facts) });
  });

  test.each<Record<string, string>>([
    { "sec-fetch-site": "cross-site" },
    { "sec-fetch-site": "same-site" },
    { origin: "https://evil.example" },
    { origin: "null" },
    { "content-type": "text/plain" },
    { "content-type": "application/x-www-form-urlencoded" },
  ])("another site cannot use the cookie of a user: %o", async (forged) => {
    const page = pageAt((await serveFetch(byCookie)).url, { ...as("ann"), ...forged });
    expect(await page.call("node.act", switchLogs)).toMatchObject({ status: 403 });
    await expect(page.feed()).rejects.toThrow("status 403");
  });

  test.each<Record<string, string>>([
    { origin: "https://shop.example", "sec-fetch-site": "same-origin" },
    { origin: "http://shop.example", "x-forwarded-host": "shop.example" },
  ])("the page works behind a proxy that changes the host: %o", async (proxied) => {
    const page = pageAt((await serveFetch(byCookie)).url, { ...as("ann"), ...proxied });
    expect(await page.call("node.read", readNode)).toMatchObject({ ok: true });
  });

  test("a GET runs no procedure, and its path cannot add markup to the page", async () => {
    const { url } = await serveFetch(byCookie);
    const get = async (path: string) => (await fetch(url + path, { headers: as("ann") })).text();
    expect(await get("api/node.act")).toContain("<script");
    expect(await get("$&&sol;'")).toBe(
      '<script src="./&#36;&#38;&#38;sol&#59;&#39;/assets/page.js"></script>',
    );
  });

  test("a logout of express-session ends the open feed, and a new feed is refused", async () => {
    type Session = session.Session & { user?: string };
    const inspector = mount((_, request: express.Request) =>
      userOf((request.session as Session).user),
    );
    const app = express()
      .use(session({ secret: "of the test", resave: false, saveUninitialized: false }))
      .get("/login", (request, response) => {
        (request.session as Session).user = "ann";
        response.end();
      })
      .get("/logout", (request, response) => request.session.destroy(() => response.end()))
      .use("/admin/jobs", inspector.handle);
    const { url } = await listen(app);
    const [cookie = ""] = (await fetch(new URL("/login", url))).headers.getSetCookie();
    const headers = { cookie: cookie.replace(/;.*/, "") };
    const page = pageAt(url, headers);
    using feed = await page.feed();
    await fetch(new URL("/logout", url), { headers });
    expect(await page.call("node.read", readNode)).toMatchObject({ status: 403 });
    expect(await feed.until(never)).toBeUndefined();
    await expect(page.feed()).rejects.toThrow("status 403");
  }, 60_000);
});

describe("a user can do no more than the application's node", () => {
  const Prices = defineMap("prices", { schema: v.number() });
  const nail = { name: "prices", key: "nail" };
  const otherKey = randomBytes(32).toString("hex");

  /** What a user with full access gets when listing, reading and deleting, and whether the page is told that it may act. */
  async function tryAll(on: typeof node, readKey?: string) {
    using inspector = createInspectorFrom(() => folder, on, {
      authorize: () => users["ann"],
      readKey,
    });
    const options = { overrideGlobalObjects: false };
    const { url } = await listen(
      getRequestListener((request) => inspector.fetch(request), options),
    );
    const page = pageAt(url);
    const prices = await on.open(Prices);
    await prices.set("nail", 7);
    using feed = await page.feed();
    const rights = await feed.until(({ kind }) => kind === "rights");
    const outcome = async (name: string, input: object) => {
      const answer = await page.call(name, input);
      return answer.ok ? "ok" : answer.code;
    };
    const [seen] = (await readEntries(await openByName(on.data, nail.name), nail)).entries;
    return {
      list: await outcome("collection.list", { search: "" }),
      read: await outcome("collection.entry", nail),
      change: await outcome("collection.delete", { ...nail, revision: revisionOf(seen) }),
      isDeleted: (await prices.get("nail")) === undefined,
      isToldItMayAct: rights?.kind === "rights" && rights.whyReadOnly === undefined,
    };
  }

  test("if the node has the network's secret, a user may do everything, whether it is a client or the only node", async () => {
    const all = { list: "ok", read: "ok", change: "ok", isDeleted: true, isToldItMayAct: true };
    expect(await tryAll(node)).toEqual(all);
    await using alone = await createNode({ ...shop, network: "one", data: "memory", founders: 1 });
    expect(await tryAll(alone)).toEqual(all);
  });

  test("in a network without any protection, a user may do everything, but only list if another user runs the data node", async () => {
    const open = { network: "open", mdns: false };
    const memory = { listen: ["127.0.0.1:0"], data: "memory" } as const;
    await using data = await createNode({ ...open, ...memory });
    await using client = await createNode({ ...open, listen: [], seeds: data.addresses });
    const noChange = { list: "ok", change: "NOT_ALLOWED", isDeleted: false, isToldItMayAct: false };
    const all = { list: "ok", read: "ok", change: "ok", isDeleted: true, isToldItMayAct: true };
    expect(await tryAll(client)).toEqual(all);
    // A wrong read key takes nothing away from the proof of the same user.
    expect(await tryAll(client, otherKey)).toEqual(all);

    const keyed = { network: "keyed", mdns: false };
    await using guarded = await createNode({
      ...keyed,
      ...memory,
      diagnostics: { readKey: otherKey },
    });
    await using reader = await createNode({ ...keyed, listen: [], seeds: guarded.addresses });
    expect(await tryAll(reader)).toEqual({ ...noChange, read: "ok" });

    const theirs = { network: "theirs", mdns: false };
    const diagnostics: object = { localKey: async () => randomBytes(32).toString("hex") };
    await using foreign = await createNode({ ...theirs, ...memory, diagnostics });
    await using guest = await createNode({ ...theirs, listen: [], seeds: foreign.addresses });
    expect(await tryAll(guest, otherKey)).toEqual({ ...noChange, read: "NOT_ALLOWED" });
  });
});

describe("the feed", () => {
  test.each([0, 5_000, -5_000])(
    "a second inspector, whose clock is %i ms ahead, resumes a feed without repeating or missing an event",
    async (aheadMs) => {
      const clock = { ...systemClock, now: () => systemClock.now() + aheadMs };
      await using other = await createNode({
        ...shop,
        listen: [],
        seeds,
        tuning: { system: { clock } },
      });
      const [first, second] = await Promise.all([
        serveFetch(byCookie),
        serveFetch(byCookie, other),
      ]);
      const isEvent = (message: FeedMessage) =>
        message.kind === "event" && message.peer === station.peer;
      using before = await pageAt(first.url, as("bob")).feed();
      const last = await before.until(isEvent);
      if (last?.kind !== "event") throw new Error("expected an event");
      const gone = "0".repeat(64);
      const known = { peers: [station.peer, gone], lastEvents: [last] };
      using after = await pageAt(second.url, as("bob")).feed(known);
      expect(await after.until(isEvent)).toMatchObject({ sequence: last.sequence + 1 });
      expect(await after.until(({ kind }) => kind === "left")).toMatchObject({ peer: gone });
    },
  );

  test("pages share the connections to the nodes, and a closed feed no longer counts towards the limit of feeds", async () => {
    const page = pageAt((await serveFetch(byCookie)).url, as("bob"));
    const opening = Array.from({ length: inspectorLimits.feedsMax }, () => page.feed());
    const feeds = await Promise.all(opening);
    await expect(page.feed()).rejects.toThrow("status 429");
    // A node accepts only eight clients from one peer.
    for (const feed of feeds)
      expect(await feed.until(isStationOpen)).toMatchObject({ access: { state: "open" } });
    for (const feed of feeds) feed[Symbol.dispose]();
    const open = () => page.feed().then((feed) => feed[Symbol.dispose]());
    await expect.poll(() => open().then(() => "opened"), { timeout: 10_000 }).toBe("opened");
  });

  test("a feed ends when the node closes, and leaves no connection that server.close() would wait for", async () => {
    const own = await createNode({ ...shop, listen: [], seeds });
    const { server, url } = await serveFetch(byCookie, own);
    server.keepAliveTimeout = 600_000;
    using feed = await pageAt(url, as("bob")).feed();
    const closed = once(server.close(), "close");
    await own.close();
    expect(await feed.until(never)).toBeUndefined();
    await closed;
  });

  test("the feed shows the inspector's own node if the network has no other", async () => {
    await using alone = await createNode({ network: "alone", data: "memory", mdns: false });
    using feed = await pageAt((await serveFetch(byCookie, alone)).url, as("bob")).feed();
    expect(await feed.until(({ kind }) => kind === "section")).toMatchObject({ peer: alone.peer });
    expect(await feed.until(({ kind }) => kind === "reach")).toMatchObject({ reach: "connected" });
  });
});

test("a bad request gets an error, and later requests still work", async () => {
  const { url } = await serveFetch(byCookie);
  const page = pageAt(url, as("ann"));
  for (const unknown of ["nothing", "constructor", "__proto__"])
    expect(await page.call(unknown, {})).toMatchObject({ status: 404, code: "NOT_FOUND" });
  expect(await page.call("node.read", { ...readNode, peer: "x" })).toMatchObject({
    code: "INVALID_VALUE",
    message: expect.stringContaining("expected a peer id"),
  });
  const query = "x".repeat(inspectorLimits.bodyBytesMax);
  expect(await page.call("node.read", { ...readNode, query })).toMatchObject({ code: "TOO_LARGE" });
  // Only the first invalid id is reported, or a long list would make the server build an error for each item.
  expect(await page.call("feed", { peers: ["a", "b"], lastEvents: [] })).toMatchObject({
    message: expect.stringMatching(/^[^;]*expected a peer id[^;]*$/),
  });
  const headers = { ...as("ann"), "content-type": "application/json" };
  const rubbish = await fetch(`${url}api/node.read`, { method: "POST", headers, body: "rubbish" });
  expect(rubbish.status).toBe(400);
  expect(await page.call("node.read", readNode)).toMatchObject({ ok: true });
});
