import { Server } from "socket.io";
import { describe, expect, test } from "vitest";
import { createAdapter } from "../../src/socket.io/index.ts";
import { eventsOf, startSite, untilCounted } from "./site.ts";

describe("broadcasts", () => {
  test("rooms, exceptions and the local flag select the clients of all servers, once each", async () => {
    const { a, b, c } = await startSite();
    const [ann, bob, cyd] = [await a.connect(), await b.connect(), await c.connect("/", "polling")];
    await Promise.all([ann.remote.join("x"), bob.remote.join(["x", "y"]), cyd.remote.join("y")]);
    a.io.emit("all");
    a.io.to("x").emit("x");
    a.io.to(["x", "y"]).emit("x or y");
    a.io.to("y").except("x").emit("only y");
    a.io.to(["x", "y", ...Array.from({ length: 20 }, (_, index) => `r${index}`)]).emit("many");
    a.io.to(cyd.id).emit("id");
    a.io.to("nobody").emit("nobody");
    a.io.local.emit("local");
    ann.remote.broadcast.emit("others");
    expect((await eventsOf(a.io, ann, bob, cyd)).map((events) => events.flat())).toEqual([
      ["all", "x", "x or y", "many", "local"],
      ["all", "x", "x or y", "many", "others"],
      ["all", "x or y", "only y", "many", "id", "others"],
    ]);
    expect([a, b, c].flatMap(({ errors }) => errors)).toEqual([]);
  });

  test("an empty list of rooms means everybody", async () => {
    const { a, b } = await startSite();
    const bob = await b.connect();
    a.io.to([]).emit("all");
    expect(await eventsOf(a.io, bob)).toEqual([[["all"]]]);
  });

  test("any string is a room of its own, and none is a wildcard", async () => {
    const { a, b } = await startSite();
    const rooms = ["", "*", ">", "a.b", "a.*", "a b", "\0", "\ud800", "🙂", "__proto__"];
    rooms.push("x".repeat(5_000), 42 as never);
    const [bob, other] = [await b.connect(), await b.connect()];
    await Promise.all([bob.remote.join(rooms), other.remote.join("a.c")]);
    for (const room of rooms) a.io.to(room).emit("to", room);
    expect(await eventsOf(a.io, bob, other)).toEqual([rooms.map((room) => ["to", room]), []]);
  });

  test("a broadcast to a room crosses the wire only to servers that have members of it", async () => {
    const { a, b, c, bytesTo } = await startSite();
    const [bob, cyd] = [await b.connect(), await c.connect()];
    await Promise.all([bob.remote.join("x"), cyd.remote.join("x")]);
    await cyd.remote.leave("x");
    await cyd.remote.join("later"); // by now, the others know of the leave too
    const [beforeB, beforeC] = [bytesTo(b), bytesTo(c)];
    a.io.to("x").emit("large", "x".repeat(200_000));
    await eventsOf(a.io, bob, cyd);
    expect(Math.floor((bytesTo(b) - beforeB) / 200_000)).toBe(1);
    expect(Math.floor((bytesTo(c) - beforeC) / 200_000)).toBe(0);
  });

  test("a burst of 50 MB to several rooms arrives whole, and crosses the wire about once", async () => {
    const { a, b, bytesTo } = await startSite();
    const bob = await b.connect();
    const rooms = ["x", "y", "z"];
    await bob.remote.join(rooms);
    const numbers = Array.from({ length: 1_000 }, (_, number) => number);
    const text = "x".repeat(50_000);
    for (const number of numbers) a.io.to(rooms).emit("page", number, text);
    const [events] = await eventsOf(a.io, bob);
    expect(events?.map(([, number]) => number)).toEqual(numbers);
    expect(bytesTo(b)).toBeLessThan(55e6);
    expect([...a.errors, ...b.errors]).toEqual([]);
  });

  test("the clients of other servers get the same values as local clients", async () => {
    const { a, b } = await startSite();
    const [ann, bob] = [await a.connect(), await b.connect()];
    const outgoing: unknown[][] = [];
    bob.remote.onAnyOutgoing((...event) => outgoing.push(event));
    const fromClient = JSON.parse('{"constructor":1,"__proto__":{"x":1},"path":["data"]}');
    const bytes = new Uint8Array([9, 1, 2, 9]);
    a.io.emit("json", new Date(0), undefined, Number.NaN, fromClient, { toJSON: () => "custom" });
    a.io.emit(
      "binary",
      Buffer.from("ab"),
      { in: [bytes.subarray(1, 3), bytes.buffer] },
      new Date(0),
    );
    a.io.emit("wrapped", { toJSON: () => ({ bytes: Buffer.alloc(0) }) });
    const [local, remote] = await eventsOf(a.io, ann, bob);
    expect(remote).toEqual(local);
    expect(outgoing.slice(0, -1)).toEqual(local);
    expect(remote?.[1]?.[2]).toEqual({ in: [Buffer.from([1, 2]), Buffer.from(bytes)] });
  });

  test("namespaces are separate, and a dynamic one works while it is missing on some servers", async () => {
    const { a, b, c } = await startSite({ server: { cleanupEmptyChildNamespaces: true } });
    for (const { io } of [a, b, c]) {
      io.of(/^\/team\..+/).on("connection", (socket) => {
        socket.on("disconnect", () => socket.nsp.emit("left"));
      });
    }
    const [ann, bob] = [await a.connect("/team.1"), await b.connect("/team.1")];
    const other = await b.connect("/team.2");
    const team = a.io.of("/team.1");
    team.emit("team");
    a.io.emit("main");
    expect(await eventsOf(team, ann, bob)).toEqual([[["team"]], [["team"]]]);
    expect(await eventsOf(a.io.of("/team.2"), other)).toEqual([[]]);
    expect((await team.fetchSockets()).map(({ id }) => id)).toEqual([ann.id, bob.id]);

    // The namespace of Bob's server is closed by the time its listener broadcasts.
    bob.socket.close();
    await ann.next("left");
    const again = await b.connect("/team.1");
    team.emit("welcome back");
    expect(await eventsOf(team, again)).toEqual([[["welcome back"]]]);
  });

  test("two servers on one node hear each other, unless they have different topics", async () => {
    const { a, b, serve } = await startSite();
    const [sibling, stranger] = [await serve(a.node), await serve(a.node, { topic: "other" })];
    await untilCounted([a, b, sibling], 4);
    const [sue, sam] = [await sibling.connect(), await stranger.connect()];
    a.io.emit("hello");
    expect(await eventsOf(a.io, sue)).toEqual([[["hello"]]]);
    expect(await eventsOf(stranger.io, sam)).toEqual([[]]);
    for (const { io } of [a, b]) expect(await io.fetchSockets()).toMatchObject([{ id: sue.id }]);
  });

  test("a script without clients can emit and close its node at once", async () => {
    const { a, startNode } = await startSite();
    const ann = await a.connect();
    const errors: unknown[] = [];
    const node = await startNode();
    const script = new Server({ adapter: createAdapter(node, { onError: (e) => errors.push(e) }) });
    const arrived = ann.next("report ready");
    script.to(ann.id).emit("report ready", 7);
    await node.close();
    expect(await arrived).toEqual([7]);
    expect(errors).toEqual([]);
  });

  test("a publish that fails is reported, and local clients still get the event", async () => {
    const { a, b } = await startSite();
    const [ann, bob] = [await a.connect(), await b.connect()];
    a.io.emit("huge", "x".repeat(5 * 2 ** 20));
    expect((await eventsOf(a.io, ann, bob)).map(({ length }) => length)).toEqual([1, 0]);
    expect(a.errors).toMatchObject([{ code: "TOO_LARGE" }]);
  });

  test("a bad node or option is refused at the call", async () => {
    const node = await (await startSite()).startNode();
    expect(() => createAdapter(Promise.resolve(node) as never)).toThrow(/await createNode/);
    expect(() => createAdapter(node, { requestsTimeout: 1 } as never)).toThrow(/no option/);
    expect(() => createAdapter(node, { requestTimeoutMs: 0 })).toThrow(RangeError);
  });
});

describe("order", () => {
  test("local clients get events as with the built-in adapter, however slow the network is", async () => {
    const { a, b, network } = await startSite();
    const [ann, bob] = [await a.connect(), await b.connect()];
    network.change({ latencyMs: [10, 10] });
    const value = { state: "sent" };
    a.io.emit("1", value);
    value.state = "changed";
    ann.remote.emit("2");
    a.io.emit("3");
    await ann.remote.join("known");
    void ann.remote.join("new");
    a.io.to("new").emit("bye");
    ann.remote.disconnect(true);
    await ann.next("disconnect");
    expect(ann.events).toEqual([["1", { state: "sent" }], ["2"], ["3"], ["bye"]]);
    expect(await eventsOf(a.io, bob)).toEqual([[["1", { state: "sent" }], ["3"]]]);
  });

  test("socketsJoin, socketsLeave and disconnectSockets take effect between the broadcasts around them", async () => {
    const { a, b } = await startSite();
    const clients = [await a.connect(), await b.connect()];
    const disconnected = clients.map((client) => client.next("disconnect"));
    a.io.to("x").emit("before the join");
    a.io.socketsJoin("x");
    a.io.to("x").emit("after the join");
    a.io.in("x").socketsJoin("y");
    a.io.in("x").socketsLeave("x");
    a.io.to("x").emit("after the leave");
    a.io.to("y").emit("bye");
    a.io.in("y").disconnectSockets();
    a.io.emit("after the disconnect");
    await Promise.all(disconnected);
    for (const { events } of clients) expect(events.flat()).toEqual(["after the join", "bye"]);
  });
});

describe("a broadcast from another server that follows a join", () => {
  // The servers are much farther from each other than from their clients, so a client would win each race.
  async function startSlowSite() {
    const site = await startSite();
    site.network.change({ latencyMs: [15, 15] });
    return site;
  }

  test("arrives if the join was awaited", async () => {
    const { a, b } = await startSlowSite();
    const bob = await b.connect();
    await bob.remote.join("x");
    a.io.to("x").emit("hello");
    expect(await eventsOf(a.io, bob)).toEqual([[["hello"]]]);
  });

  test.each(["websocket", "polling"])(
    "arrives if the client has heard of a plain join, or of its own id, over %s",
    async (transport) => {
      const { a, b } = await startSlowSite();
      const bob = await b.connect("/", transport);
      a.io.to(bob.id).emit("by id");
      bob.remote.on("enter", (done) => {
        void bob.remote.join("x");
        done();
      });
      await bob.socket.emitWithAck("enter");
      a.io.to("x").emit("by room");
      expect(await eventsOf(a.io, bob)).toEqual([[["by id"], ["by room"]]]);
    },
  );

  test("arrives if the joining server has told the other one", async () => {
    const { a, b } = await startSlowSite();
    const bob = await b.connect();
    const told = new Promise((resolve) =>
      a.io.on("joined", () => resolve(a.io.to("x").emit("hello"))),
    );
    b.io.serverSideEmit("earlier"); // its batch would leave before that of the join
    void bob.remote.join("x");
    b.io.serverSideEmit("joined");
    await told;
    expect(await eventsOf(a.io, bob)).toEqual([[["hello"]]]);
  });
});
