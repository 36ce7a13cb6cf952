import { AsyncLocalStorage } from "node:async_hooks";
import { promisify } from "node:util";
import fastifyCookie from "@fastify/cookie";
import fastifySession from "@fastify/session";
import type { Request } from "express";
import fastify from "fastify";
import { createTestCluster, createTestNode, type TestNode } from "mosaik/testing";
import { describe, expect, it, vi } from "vitest";
import { SessionStore, type StorableSession } from "../../src/express-session/index.ts";
import { loseQuorum, spaceOf } from "./cluster.ts";
import { listen, loginApp, visit } from "./http.ts";

declare module "fastify" {
  interface Session {
    user: string;
  }
}

const hour = 3_600_000;

function withPromises(store: SessionStore) {
  return {
    get: promisify(store.get<{ user: string }>).bind(store),
    set: promisify(store.set).bind(store),
    touch: promisify(store.touch).bind(store),
    compareAndSet: promisify(store.compareAndSet).bind(store),
    destroy: promisify(store.destroy).bind(store),
    all: promisify(store.all).bind(store),
    length: promisify(store.length).bind(store),
    clear: promisify(store.clear).bind(store),
  };
}

function sessionOf(user: string, maxAge: number): StorableSession & { user: string } {
  return { user, cookie: { maxAge, expires: new Date(0) } };
}

/** Counts the writes that a node sends to the log during some work. */
async function writesDuring(node: TestNode, work: () => Promise<unknown>): Promise<number> {
  using write = vi.spyOn(Object.getPrototypeOf(node.data.client), "write");
  await work();
  return write.mock.calls.length;
}

describe("with express-session", () => {
  it("a login and a logout on one server hold on another", async () => {
    await using node = await createTestNode();
    using first = await listen(loginApp({ store: new SessionStore(node) }));
    using second = await listen(loginApp({ store: new SessionStore(node) }));
    const { cookie } = await visit(`${first.url}/login?user=ann`);
    expect((await visit(`${second.url}/me`, cookie)).text).toBe("ann");
    await visit(`${second.url}/logout`, cookie);
    expect((await visit(`${first.url}/me`, cookie)).text).toBe("nobody");
  });

  const call = ({ session }: Request, method: "save" | "destroy" | "regenerate") =>
    promisify(session[method]).call(session);
  const change = (request: Request) => Object.assign(request.session, { seen: true });
  type Step = (request: Request, node: TestNode) => unknown;

  /** Makes the saves of a store wait until `saving` is resolved. */
  function delaySaves(node: TestNode) {
    const [started, saving] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const open: TestNode["open"] = async (definition) => {
      started.resolve();
      await saving.promise;
      return node.open(definition);
    };
    const store = new SessionStore({ data: node.data, transaction: node.transaction, open });
    return { store, started: started.promise, saving };
  }

  it.each<[string, Step]>([
    ["leaves the save to express-session", () => {}],
    ["does not wait for save()", (request) => request.session.save()],
    ["changes its session after save()", (request) => request.session.save() && change(request)],
  ])("a redirect leaves only after the save, if the route %s", async (_, step) => {
    await using node = await createTestNode();
    const { store, started, saving } = delaySaves(node);
    const app = loginApp({ store }).get("/enter", (request, response) => {
      request.session.user = "ann";
      step(request, node);
      response.redirect("/me");
    });
    using server = await listen(app);
    using other = await listen(loginApp({ store: new SessionStore(node) }));
    let hasArrived = false;
    const entering = fetch(`${server.url}/enter`, { redirect: "manual" }).finally(() => {
      hasArrived = true;
    });
    await started;
    // Headers that were sent with the start of the save arrive before the answer to this later request.
    await visit(`${server.url}/me`);
    expect(hasArrived).toBe(false);
    saving.resolve();
    const cookie = (await entering).headers.get("set-cookie")?.split(";")[0];
    expect((await visit(`${other.url}/me`, cookie)).text).toBe("ann");
  });

  it("a response that has sent its headers keeps flowing during a save", async () => {
    await using node = await createTestNode();
    const { store, saving } = delaySaves(node);
    const app = loginApp({ store }).get("/events", (request, response) => {
      response.flushHeaders();
      change(request).save();
      response.write("tick");
    });
    using server = await listen(app);
    const { body } = await fetch(`${server.url}/events`);
    const chunk = await body?.getReader().read();
    expect(new TextDecoder().decode(chunk?.value)).toBe("tick");
    saving.resolve();
  });

  it("both requests of a double click can regenerate one session", async () => {
    await using node = await createTestNode();
    const bothHaveRead = Promise.withResolvers<void>();
    let clicks = 0;
    using server = await listen(
      loginApp({ store: new SessionStore(node) }).get("/click", async (request, response) => {
        if (++clicks === 2) bothHaveRead.resolve();
        await bothHaveRead.promise;
        await call(request, "regenerate");
        response.send("done");
      }),
    );
    const { cookie } = await visit(`${server.url}/login?user=ann`);
    const answers = await Promise.all([1, 2].map(() => visit(`${server.url}/click`, cookie)));
    expect(answers.map(({ text }) => text)).toEqual(["done", "done"]);
  });

  it.each<[string, Step, Step]>([
    ["destroy", (request) => call(request, "destroy"), change],
    ["regenerate", (request) => call(request, "regenerate"), change],
    ["removing the user", (request) => delete request.session.user, change],
    ["clear", (_, node) => withPromises(new SessionStore(node)).clear(), change],
    ["expiry", (_, node) => node.advance(25 * hour), change],
  ])("a slow request on another server does not undo a logout by %s", async (_, logOut, goOn) => {
    await using node = await createTestNode();
    const start = (step: Step) =>
      listen(
        loginApp({ store: new SessionStore(node) }).get("/step", async (request, response) => {
          await step(request, node);
          response.send("done");
        }),
      );
    using other = await start(logOut);
    const { cookie } = await visit(`${other.url}/login?user=ann`);
    using slow = await start(async (request) => {
      await visit(`${other.url}/step`, cookie);
      await goOn(request, node);
    });
    expect(await visit(`${slow.url}/step`, cookie)).toMatchObject({ text: "done", cookie: "" });
    expect((await visit(`${other.url}/me`, cookie)).text).toBe("nobody");
  });

  it("a save keeps a session that requests have kept alive beyond its first expiry", async () => {
    await using node = await createTestNode();
    const options = { store: new SessionStore(node), rolling: true, cookie: { maxAge: hour } };
    using server = await listen(loginApp(options));
    const { cookie } = await visit(`${server.url}/login?user=ann`);
    using now = vi.spyOn(Date, "now").mockReturnValue(Date.now());
    for (const _ of [1, 2]) {
      await node.advance(0.75 * hour);
      now.mockReturnValue(Date.now() + 0.75 * hour);
      expect((await visit(`${server.url}/me`, cookie)).text).toBe("ann");
    }
    await visit(`${server.url}/login?user=bob`, cookie);
    expect((await visit(`${server.url}/me`, cookie)).text).toBe("bob");
  });

  it("requests keep a session alive with one write a minute, and then it expires and frees its space", async () => {
    await using node = await createTestNode();
    const start = () =>
      listen(loginApp({ store: new SessionStore(node), cookie: { maxAge: hour } }));
    using first = await start();
    using second = await start();
    const { cookie } = await visit(`${first.url}/login?user=ann`);
    const writes = await writesDuring(node, async () => {
      for (let request = 0; request < 20; request++) {
        await node.advance(11_000);
        await visit(`${(request % 2 === 0 ? first : second).url}/me`, cookie);
      }
    });
    expect(writes).toBe(3);
    await node.advance(hour - 60_000);
    expect((await visit(`${first.url}/me`, cookie)).text).toBe("ann");
    await node.advance(hour + 10_000);
    expect(await spaceOf(node, "sessions")).toEqual({ entries: 0, bytes: 0 });
    expect((await visit(`${first.url}/me`, cookie)).text).toBe("nobody");
  });

  it("without a quorum a request with a session fails, nobody is logged out, and a new store recovers", async () => {
    await using cluster = await createTestCluster();
    const node = await cluster.addNode();
    using old = await listen(loginApp({ store: new SessionStore(node) }));
    const { cookie } = await visit(`${old.url}/login?user=ann`);
    const restore = await loseQuorum(cluster);
    using fresh = await listen(loginApp({ store: new SessionStore(node) }));
    for (const { url } of [old, fresh]) {
      expect(await visit(`${url}/me`, cookie)).toMatchObject({ status: 500, text: "NO_QUORUM" });
      expect(await visit(`${url}/me`)).toMatchObject({ status: 200, text: "nobody" });
    }
    expect((await visit(`${old.url}/login?user=bob`)).status).toBe(500);
    await restore();
    for (const { url } of [old, fresh]) expect((await visit(`${url}/me`, cookie)).text).toBe("ann");
  });
});

describe("with @fastify/session", () => {
  async function startFastify(node: TestNode, duringSlow = async () => {}) {
    const app = fastify();
    await app.register(fastifyCookie);
    await app.register(fastifySession, {
      secret: "s".repeat(32),
      cookie: { secure: false, maxAge: hour },
      saveUninitialized: false,
      store: new SessionStore(node),
    });
    app.get("/login", async (request) => {
      await request.session.regenerate();
      request.session.set("user", "ann");
      return "welcome";
    });
    app.get("/me", async (request) => request.session.get("user") ?? "nobody");
    app.get("/logout", (request) => request.session.destroy());
    app.get("/bob", async (request) => request.session.set("user", "bob"));
    app.get("/slow-read", duringSlow);
    app.get("/slow", async (request) => {
      await duringSlow();
      request.session.set("user", "late");
      return "done";
    });
    return async (url: string, cookie = "") => {
      const { body, headers } = await app.inject({ url, headers: { cookie } });
      return { text: body, cookie: String(headers["set-cookie"]).split(";")[0] };
    };
  }

  it("a login holds on another server, and unchanged sessions are written once a minute", async () => {
    await using node = await createTestNode();
    const [first, second] = [await startFastify(node), await startFastify(node)];
    const { cookie } = await first("/login");
    const writes = await writesDuring(node, async () => {
      for (let request = 0; request < 20; request++) {
        await node.advance(11_000);
        expect((await second("/me", cookie)).text).toBe("ann");
      }
    });
    expect(writes).toBe(3);
    await node.advance(hour + 10_000);
    expect(await spaceOf(node, "sessions")).toEqual({ entries: 0, bytes: 0 });
  });

  it.each(["/logout", "/login"])(
    "a slow request does not undo %s on another server",
    async (path) => {
      await using node = await createTestNode();
      const other = await startFastify(node);
      const { cookie } = await other("/login");
      const slow = await startFastify(node, async () => void (await other(path, cookie)));
      expect((await slow("/slow", cookie)).text).toBe("done");
      expect((await other("/me", cookie)).text).toBe("nobody");
    },
  );

  it("without a quorum a save is tried three times, or once with the hook of the guide", async () => {
    await using cluster = await createTestCluster();
    const node = await cluster.addNode();
    await loseQuorum(cluster);
    const logIn = async (hasHook: boolean) => {
      const app = fastify();
      await app.register(fastifyCookie);
      await app.register(fastifySession, {
        secret: "s".repeat(32),
        cookie: { secure: false },
        store: new SessionStore(node),
      });
      app.addHook("onError", async (request, _reply, error) => {
        if (hasHook && error.code === "NO_QUORUM") Object.assign(request, { session: null });
      });
      app.setErrorHandler((_error, _request, reply) => reply.code(503).send("try later"));
      app.get("/", async (request) => request.session.set("user", "ann"));
      const startMs = node.now();
      const { body } = await app.inject("/");
      return { seconds: Math.round((node.now() - startMs) / 1_000), isOwn: body === "try later" };
    };
    expect(await logIn(false)).toEqual({ seconds: 30, isOwn: false });
    expect(await logIn(true)).toEqual({ seconds: 10, isOwn: true });
  });

  it("a logout between the check and the write of compareAndSet wins", async () => {
    await using node = await createTestNode();
    const store = withPromises(new SessionStore(node));
    await store.set("id", sessionOf("ann", hour));
    const saves = [1, 2, 3].map((n) => store.compareAndSet("id", "id", sessionOf(`v${n}`, hour)));
    await Promise.race(saves);
    await Promise.allSettled([...saves, store.destroy("id")]);
    expect(await store.get("id")).toBeNull();
  });

  it("parallel saves from two servers send one write each, and yield to a logout or a new generation", async () => {
    await using cluster = await createTestCluster();
    const node = await cluster.addNode();
    const first = withPromises(new SessionStore(node));
    const second = withPromises(new SessionStore(await cluster.addNode()));
    const saveAll = (prefix: string) =>
      Array.from({ length: 20 }, (_, n) =>
        (n % 2 === 0 ? first : second).compareAndSet("id", "id", sessionOf(`${prefix}${n}`, hour)),
      );
    for (const store of [first, second]) await store.set("id", sessionOf("ann", hour));
    expect(await writesDuring(node, () => Promise.all(saveAll("saved")))).toBe(20);
    expect((await first.get("id"))?.user).toMatch(/^saved/);

    // The new generation is stored although an ordinary save gets in between its read and its write.
    const renewed = { ...sessionOf("bob", hour), __fastifySessionMetadata: { generation: "new" } };
    await Promise.all([
      Promise.allSettled(saveAll("early")),
      first.compareAndSet("id", "id", renewed),
    ]);
    expect((await first.get("id"))?.user).toBe("bob");

    await first.set("id", sessionOf("ann", hour));
    const late = saveAll("late").map((save) => save.catch(({ code }) => code));
    await first.destroy("id");
    expect(new Set(await Promise.all(late))).toEqual(new Set(["ENOENT"]));
    expect(await first.get("id")).toBeNull();
  });

  it("the last save of a request wins, even if the request did not wait for its earlier saves", async () => {
    await using node = await createTestNode();
    const store = withPromises(new SessionStore(node));
    const session = sessionOf("ann", hour);
    await store.set("id", session);
    const save = (user: string) =>
      store.compareAndSet("id", "id", Object.assign(session, { user }));
    await Promise.all(["first", "second", "last"].map(save));
    expect((await store.get("id"))?.user).toBe("last");
  });

  it("a slow request that only reads renews the session, and keeps the change of another", async () => {
    await using node = await createTestNode();
    const other = await startFastify(node);
    const { cookie } = await other("/login");
    const slow = await startFastify(node, async () => {
      await other("/bob", cookie);
      await node.advance(hour / 2);
    });
    await slow("/slow-read", cookie);
    await node.advance(hour - 1_000);
    expect((await other("/me", cookie)).text).toBe("bob");
  });
});

describe("a session store", () => {
  it("writes once for fifty simultaneous touches, keeps the data, and revives nothing", async () => {
    await using node = await createTestNode();
    const store = withPromises(new SessionStore(node));
    await store.set("id", sessionOf("ann", hour));
    await node.advance(120_000);
    const touch = () => store.touch("id", sessionOf("stale", hour));
    expect(await writesDuring(node, () => Promise.all(Array.from({ length: 50 }, touch)))).toBe(1);
    expect((await store.get("id"))?.user).toBe("ann");
    await store.destroy("id");
    await touch();
    expect(await store.get("id")).toBeNull();
  });

  it("keeps the fields of parallel saves, and writes a field that all of them change once", async () => {
    await using node = await createTestNode();
    const store = withPromises(new SessionStore(node));
    await store.set("id", { cookie: {} });
    const saveAll = async (fieldsOf: (n: number) => object) => {
      const copies = await Promise.all(Array.from({ length: 30 }, () => store.get("id")));
      await Promise.all(
        copies.map((copy, n) => store.set("id", Object.assign(copy ?? {}, fieldsOf(n)))),
      );
    };
    expect(await writesDuring(node, () => saveAll((n) => ({ seen: n })))).toBe(30);
    await saveAll((n) => ({ [`field ${n}`]: n }));
    expect(Object.keys((await store.get("id")) ?? {})).toHaveLength(32);
  });

  it("does not store a new session again after a destroy, even if its first save was not awaited", async () => {
    await using node = await createTestNode();
    const store = withPromises(new SessionStore(node));
    const session = sessionOf("ann", hour);
    await Promise.all([store.set("id", session), store.destroy("id")]);
    await store.set("id", Object.assign(session, { user: "late" }));
    expect(await store.get("id")).toBeNull();
  });

  it("keeps a short session alive while it is used, and follows a cookie that was shortened", async () => {
    await using node = await createTestNode();
    const store = withPromises(new SessionStore(node));
    await store.set("id", sessionOf("ann", hour));
    for (let request = 0; request < 5; request++) {
      await store.touch("id", sessionOf("ann", 5_000));
      await node.advance(4_000);
    }
    expect(await store.length()).toBe(1);
    await node.advance(1_100);
    expect(await store.length()).toBe(0);
  });

  it("gives a cookie without an expiry the option ttlMs, and accepts every maxAge but NaN", async () => {
    await using node = await createTestNode();
    const store = withPromises(new SessionStore(node, { ttlMs: 1_000 }));
    await store.set("browser", { cookie: { expires: null } });
    await store.set("fraction", sessionOf("ann", 0.5));
    await store.set("millennium", sessionOf("ann", 1_000 * 365 * 24 * hour));
    await store.set("plain", { cookie: { expires: new Date(Date.now() + hour).toISOString() } });
    await store.set("expired", sessionOf("ann", hour));
    await store.set("expired", sessionOf("ann", -1));
    await expect(store.set("nan", sessionOf("ann", Number.NaN))).rejects.toThrow(/maxAge.*NaN/);
    expect(await store.length()).toBe(4);
    await node.advance(1_100);
    expect(Object.keys((await store.all()) ?? {})).toEqual(["millennium", "plain"]);
    await store.clear();
    expect(await store.length()).toBe(0);
  });

  it("refuses a session or an id that is too large, and keeps the earlier session", async () => {
    await using node = await createTestNode();
    const store = withPromises(new SessionStore(node));
    await store.set("id", sessionOf("a".repeat(500_000), hour));
    const tooLarge = { code: "TOO_LARGE" };
    await expect(store.set("id", sessionOf("b".repeat(600_000), hour))).rejects.toMatchObject(
      tooLarge,
    );
    await expect(store.set("i".repeat(2_000), sessionOf("b", hour))).rejects.toMatchObject(
      tooLarge,
    );
    expect((await store.get("id"))?.user).toHaveLength(500_000);
  });

  it("calls back in the asynchronous context of each request", async () => {
    await using node = await createTestNode();
    const store = new SessionStore(node);
    const context = new AsyncLocalStorage<string>();
    const read = () => new Promise((resolve) => store.get("id", () => resolve(context.getStore())));
    expect(await Promise.all([context.run("a", read), context.run("b", read)])).toEqual(["a", "b"]);
  });

  it("refuses an unknown option, and a node that was not awaited", async () => {
    await using node = await createTestNode();
    // @ts-expect-error: the option of connect-redis
    expect(() => new SessionStore(node, { ttl: 60 })).toThrow(/ttlMs/);
    // @ts-expect-error: a promise
    expect(() => new SessionStore(Promise.resolve(node))).toThrow(/await createNode/);
  });
});
