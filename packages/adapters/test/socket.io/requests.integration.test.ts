import { abortable } from "@mosaik/primitives/internal";
import { describe, expect, test, vi } from "vitest";
import { Servers } from "../../src/socket.io/servers.ts";
import { eventsOf, startSite, untilCounted } from "./site.ts";

const forever = 600_000;

describe("requests", () => {
  test("a broadcast collects the acknowledgements of all clients that it reaches", async () => {
    const { a, b, c } = await startSite();
    const clients = [await a.connect(), await b.connect(), await b.connect(), await c.connect()];
    const answers = ["ann", Buffer.from("bob"), undefined, { cyd: 1 }];
    for (const [index, { socket }] of clients.entries())
      socket.on("ask", (done) => (index === 2 ? done() : done(answers[index])));
    const all = await a.io.timeout(forever).emitWithAck("ask");
    expect(all).toHaveLength(4);
    expect(all).toEqual(expect.arrayContaining(answers));
    expect(await a.io.local.timeout(forever).emitWithAck("ask")).toEqual(["ann"]);
    expect(await a.io.to("nobody").timeout(forever).emitWithAck("ask")).toEqual([]);
  });

  test("a silent client makes a broadcast time out, and its server forgets the acknowledgement", async () => {
    const { a, b } = await startSite();
    const bob = await b.connect();
    await expect(a.io.timeout(20).emitWithAck("ask")).rejects.toThrow("timed out");
    await eventsOf(a.io, bob);
    await expect.poll(() => Reflect.get(bob.remote, "acks").size).toBe(0);
  });

  test("fetchSockets finds the sockets of all servers, and they can be used", async () => {
    const { a, b, c } = await startSite();
    const [ann, bob] = [await a.connect(), await b.connect(), await c.connect()];
    bob.remote.data = { name: "bob", avatar: Buffer.from([1]) };
    Object.assign(bob.remote.handshake, { sessionStore: bob.remote });
    await Promise.all([ann.remote.join("x"), bob.remote.join("x")]);
    expect(await a.io.fetchSockets()).toHaveLength(3);
    expect(await a.io.local.fetchSockets()).toHaveLength(1);
    expect(await a.io.in("x").allSockets()).toEqual(new Set([ann.id, bob.id]));
    const [local, remote] = await a.io.in("x").fetchSockets();
    expect(local).toBe(ann.remote);
    expect(remote).toMatchObject({
      id: bob.id,
      rooms: new Set([bob.id, "x"]),
      data: bob.remote.data,
      handshake: { address: "127.0.0.1" },
    });
    bob.socket.on("ask", (done) => done("here"));
    expect(await remote?.timeout(forever).emitWithAck("ask")).toBe("here");
    remote?.disconnect();
    expect(await bob.next("disconnect")).toContain("io server disconnect");
  });

  test("fetchSockets fails at once if a server cannot encode its sockets", async () => {
    const { a, b } = await startSite({ adapter: { requestTimeoutMs: forever } });
    (await b.connect()).remote.data = { id: 1n };
    await expect(a.io.fetchSockets()).rejects.toThrow(/could not answer: .*BigInt/);
  });

  test("fetchSockets asks again if its question was lost", async () => {
    const { a, b } = await startSite({ adapter: { requestTimeoutMs: 20_000 } });
    const bob = await b.connect();
    vi.spyOn(a.node.topics, "publish").mockResolvedValueOnce();
    expect(await a.io.fetchSockets()).toMatchObject([{ id: bob.id }]);
  });

  test("fetchSockets gets an answer of more than 4 MiB, once, although a part of it is lost", async () => {
    const { a, b } = await startSite({ adapter: { requestTimeoutMs: 20_000 } });
    const bob = await b.connect();
    const text = "0123456789".repeat(450_000);
    bob.remote.data = { text };
    const publish = b.node.topics.publish.bind(b.node.topics);
    vi.spyOn(b.node.topics, "publish").mockImplementationOnce(publish).mockResolvedValueOnce();
    const sockets = await a.io.fetchSockets();
    expect(sockets.map(({ id, data }) => [id, data.text === text])).toEqual([[bob.id, true]]);
    expect([...a.errors, ...b.errors]).toEqual([]);
  });

  test("all servers ask a new server as soon as a join on it has resolved", async () => {
    const { a, b, c, network, startNode, serve } = await startSite();
    network.change({ latencyMs: [10, 10] });
    const nodes = [await startNode(), await startNode()];
    const fresh = await Promise.all(nodes.map((node) => serve(node)));
    await Promise.all(fresh.map(({ io }) => io.sockets.adapter.addAll("id", new Set(["x"]))));
    const counts = [a, b, c, ...fresh].map(({ io }) => io.sockets.adapter.serverCount());
    expect(await Promise.all(counts)).toEqual([5, 5, 5, 5, 5]);
  });

  test("a server can ask in the turn in which it is created", async () => {
    const { a, startNode, serve } = await startSite();
    const ann = await a.connect();
    const { io } = await serve(await startNode());
    ann.socket.on("ask", (done) => done("ann"));
    const answers = [io.fetchSockets(), io.timeout(forever).emitWithAck("ask")];
    expect(await Promise.all(answers)).toMatchObject([[{ id: ann.id }], ["ann"]]);
  });

  test("serverSideEmit reaches the other servers, and collects their answers", async () => {
    const { a, b, c } = await startSite();
    const heard: unknown[] = [];
    for (const [index, { io }] of [a, b, c].entries()) {
      io.on("tell", (value) => heard.push([index, value]));
      io.on("ask", (value, done) => done(value + index));
    }
    a.io.serverSideEmit("tell", Buffer.from([7]));
    expect((await a.io.serverSideEmitWithAck("ask", 10)).sort()).toEqual([11, 12]);
    expect(heard.sort()).toEqual([1, 2].map((index) => [index, Buffer.from([7])]));
  });

  test("a request that a living server does not answer times out, and names that server", async () => {
    const { a, b } = await startSite({ adapter: { requestTimeoutMs: 20 } });
    await expect(a.io.serverSideEmitWithAck("unheard")).rejects.toMatchObject({
      code: "TIMEOUT",
      message: expect.stringContaining(b.node.peer),
    });
  });
});

describe("a server that goes away", () => {
  test("is no longer counted when discovery knows that it was killed, also by requests in flight", async () => {
    const { a, b, c, network } = await startSite({ adapter: { requestTimeoutMs: forever } });
    const [bob, silent] = [await b.connect(), await c.connect()];
    bob.socket.on("ask", (done) => done("bob"));
    b.io.on("ask", (done) => done("b"));
    const acknowledged = a.io.timeout(forever).emitWithAck("ask");
    await silent.next("ask");
    network.freeze(c.node.peer);
    const inFlight = [acknowledged, a.io.serverSideEmitWithAck("ask"), a.io.fetchSockets()];
    network.kill(c.node.peer);

    for await (const { peers } of a.node.discovery.catalog.changes())
      if (!peers.has(c.node.peer)) break;
    expect(await a.io.sockets.adapter.serverCount()).toBe(2);
    expect(await Promise.all(inFlight)).toMatchObject([["bob"], ["b"], [{ id: bob.id }]]);
  });

  test("is no longer counted after io.close(), although its node still runs", async () => {
    const { a, b, c } = await startSite({ adapter: { requestTimeoutMs: forever } });
    const [ann, cyd] = [await a.connect(), await c.connect()];
    cyd.remote.on("disconnect", () => c.io.emit("left"));
    b.io.on("ask", (done) => done("b"));
    const inFlight = a.io.serverSideEmitWithAck("ask");
    const own = c.io.serverSideEmitWithAck("unheard").catch((error) => error.code);
    const left = ann.next("left");
    await c.io.close();
    expect(await Promise.all([inFlight, own, left])).toEqual([["b"], "CLOSED", []]);
    await untilCounted([a, b], 2);
  });

  test("holds back the clients of the others only briefly if it hangs", async () => {
    const { a, c, network, warnings } = await startSite({ hasHoldLimit: true });
    const ann = await a.connect();
    network.freeze(c.node.peer);
    let isJoined = false;
    void Promise.resolve(ann.remote.join("x")).then(() => {
      isJoined = true;
    });
    ann.remote.emit("joined");
    await ann.next("joined");
    expect(isJoined).toBe(false);
    expect(warnings).toContainEqual(expect.stringContaining("of a join within 250 ms"));
    network.thaw(c.node.peer);
  });

  test("warns if its messages stop waiting for a join", async () => {
    const { a, b, c, network, warnings } = await startSite({ hasHoldLimit: true });
    network.freeze(c.node.peer);
    void a.io.sockets.adapter.addAll("without a connection", new Set(["x"]));
    a.io.serverSideEmit("joined");
    await new Promise((resolve) => b.io.on("joined", resolve));
    expect(warnings).toContainEqual(expect.stringContaining("of a join within 250 ms"));
    network.thaw(c.node.peer);
  });

  test("warns if it stops waiting for the others to learn of it", async () => {
    const { startNode, serve, warnings } = await startSite();
    using _hanging = vi
      .spyOn(Servers.prototype, "introduce")
      .mockImplementation((signal) => abortable(new Promise(() => {}), signal));
    const ann = await (await serve(await startNode())).connect();
    await ann.remote.join("x");
    expect(warnings).toContainEqual(expect.stringContaining("of this one within 2000 ms"));
  });
});
