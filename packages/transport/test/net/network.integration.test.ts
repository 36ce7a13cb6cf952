import { concatBytes, equalBytes } from "@mosaik/primitives/internal";
import { systemClock as clock } from "@mosaik/primitives/system";
import { waitFor } from "@mosaik/testing";
import { afterEach, describe, expect, it } from "vitest";
import { parseInvite } from "../../src/index.ts";
import { frame, frameKinds } from "../../src/internal.ts";
import { libp2pTransport } from "../../src/libp2p/index.ts";
import { createEchoNode, type EchoNode, EchoProtocol } from "./echo.ts";

/** As the echo protocol, for a test that serves it itself. */
const bulk = "/mosaik/test/bulk/1";
const BulkProtocol = { ...EchoProtocol, id: bulk, ids: [bulk] };
const nodes: EchoNode[] = [];

async function node(
  init: Partial<Parameters<typeof createEchoNode>[0]> = {},
  listen = "/ip4/127.0.0.1/tcp/0",
): Promise<EchoNode> {
  const created = await createEchoNode({
    transport: libp2pTransport({ listen: [listen] }),
    ...init,
  });
  nodes.push(created);
  return created;
}

const connect = (from: EchoNode, to: EchoNode): Promise<string> =>
  from.echo.context.connect(to.addresses[0] ?? "");

afterEach(async () => {
  await Promise.all(nodes.splice(0).map((each) => each.close()));
});

describe("a network on real sockets", () => {
  it("connects two nodes, who then know each other and the way between them", async () => {
    const [ada, ben] = [await node(), await node()];
    expect(await connect(ben, ada)).toBe(ada.peer);
    await waitFor(() => ada.connections.value.has(ben.peer), { clock, withinMs: 60_000 });
    expect(ben.connections.value.get(ada.peer)?.direction).toBe("outbound");
    expect(ben.connections.value.get(ada.peer)?.rttMs).toBeGreaterThan(0);
    expect(ada.connections.value.get(ben.peer)?.direction).toBe("inbound");
  });

  it("carries messages both ways and says why a link was closed", async () => {
    const [ada, ben] = [await node(), await node({}, "/ip4/127.0.0.1/tcp/0/ws")];
    const link = await ada.echo.context.open(EchoProtocol, (await connect(ada, ben)) as never);
    const heard: string[] = [];
    const reasons: unknown[] = [];
    link.listen({ message: (text) => heard.push(text), closed: (reason) => reasons.push(reason) });
    for (const text of ["a", "b", "c", "tired?"]) link.send(text);
    await waitFor(() => reasons.length > 0, { clock, withinMs: 60_000 });
    expect(heard).toEqual(["a", "b", "c"]);
    expect(reasons).toEqual([{ code: 100, name: "tired", text: "very", by: "remote" }]);
    expect(ben.echo.closed).toEqual([{ code: 100, name: "tired", text: "very", by: "local" }]);
  });

  it("refuses a node of another network, on both sides", async () => {
    const [ada, eve] = [await node(), await node({ network: "other" })];
    await expect(connect(eve, ada)).rejects.toMatchObject({
      code: "WRONG_NETWORK",
      detail: "different-network",
    });
    expect(ada.connections.value.size).toBe(0);
    expect(eve.connections.value.size).toBe(0);
  });

  it("refuses a node with another secret or none, and admits one with the invite's", async () => {
    const secret = "c4bbcb1fbec99d65bf59d85c8cb62ee2";
    const ada = await node({ secret });
    const eve = await node({ secret: "2ad41e3e49e2f675e24caba4de8e030e" });
    await expect(connect(await node(), ada)).rejects.toMatchObject({
      code: "WRONG_NETWORK",
      detail: "wrong-secret",
    });
    await expect(connect(eve, ada)).rejects.toMatchObject({
      code: "WRONG_NETWORK",
      detail: "wrong-secret",
    });
    await expect(connect(ada, eve)).rejects.toMatchObject({
      code: "WRONG_NETWORK",
      detail: "wrong-secret",
    });
    expect(parseInvite(ada.invite()).secret).toBeUndefined();
    const ben = await node({ seeds: [ada.invite({ withSecret: true })] });
    expect(ben.echo.context.seeds).toEqual(ada.addresses);
    expect(await connect(ben, ada)).toBe(ada.peer);
  });

  it("changes its secret by three restarts of each node, which never lose each other", async () => {
    const present = "01f0bbae1b3fc2d91ab794014b9209f3";
    const next = "e9bd00141082cd04f6b2a7456936f68b";
    let before = await node({ secret: present });
    for (const secret of [[present, next], `${next}\n${present}`, next]) {
      const [after, later] = [await node({ secret }), await node({ secret })];
      expect(await connect(before, after)).toBe(after.peer);
      expect(await connect(later, before)).toBe(before.peer);
      before = after;
    }
    await expect(connect(await node({ secret: present }), before)).rejects.toMatchObject({
      code: "WRONG_NETWORK",
      detail: "wrong-secret",
    });
  });

  it("refuses an invite of another network and a secret that could be guessed", async () => {
    const ada = await node();
    await expect(node({ network: "other", seeds: [ada.invite()] })).rejects.toMatchObject({
      code: "INVALID_CONFIG",
      detail: "invite",
    });
    const guessable = [
      "0".repeat(32),
      "0123456789abcdef",
      "the-quick-brown-fox-jumps-over-the-lazy-dog",
      "",
    ];
    for (const secret of guessable) {
      await expect(node({ secret })).rejects.toThrow(/secret could be guessed.*mosaik keygen/);
    }
  });

  it("refuses a seed that is not an address, and leaves nothing running", async () => {
    const urls = ["tcp://127.0.0.1:4100", "http://127.0.0.1:4100"];
    const others = ["127.0.0.1", " 127.0.0.1:4100", "a:1,b:2", "", "undefined", "/ip4/1.2.3/tcp/1"];
    for (const seed of [...urls, ...others]) {
      await expect(node({ seeds: [seed] })).rejects.toMatchObject({
        code: "INVALID_CONFIG",
        detail: "address",
        data: { address: seed },
      });
    }
  });

  it("says that a port is taken", async () => {
    const ada = await node();
    await expect(node({}, ada.addresses[0])).rejects.toMatchObject({
      code: "LISTEN_FAILED",
    });
  });

  it("has the same identity for the same key", async () => {
    const secretKey = new Uint8Array(32).fill(5);
    const ada = await node({ secretKey });
    await ada.close();
    expect((await node({ secretKey })).peer).toBe(ada.peer);
  });

  it("tells the others when it goes, and is closed by its signal", async () => {
    const stop = new AbortController();
    const [ada, ben] = [await node({ signal: stop.signal }), await node()];
    const link = await ben.echo.context.open(EchoProtocol, (await connect(ben, ada)) as never);
    const lost: string[] = [];
    const closed: string[] = [];
    ben.echo.context.onDisconnect((_peer, reason) => lost.push(reason.name));
    link.listen({ message: () => {}, closed: (reason) => closed.push(reason.name) });
    stop.abort();
    await waitFor(() => lost.length > 0 && closed.length > 0, { clock, withinMs: 60_000 });
    expect(lost).toEqual(["going-away"]);
    expect(closed).toEqual(["going-away"]);
    await expect(connect(ben, ada)).rejects.toMatchObject({
      code: "UNAVAILABLE",
      detail: "unreachable",
    });
    await expect(ada.echo.context.connect(ben.addresses[0] ?? "")).rejects.toMatchObject({
      code: "CLOSED",
    });
  });

  it("brings all that a node sent before it closed, on whichever connection", async () => {
    const [ada, ben] = [await node(), await node()];
    await Promise.all([connect(ada, ben), connect(ben, ada)]);
    let bytes = 0;
    const reasons: string[] = [];
    ada.echo.context.serve(BulkProtocol, (link) => {
      link.listen({
        message: () => {},
        data: (frames) => {
          bytes += frames.byteLength;
        },
        closed: (reason) => reasons.push(reason.name),
      });
    });
    const lot = frame(frameKinds.data, new Uint8Array(60_000));
    for (let index = 0; index < 4; index++) {
      const link = await ben.echo.context.open(BulkProtocol, ada.peer);
      for (let n = 0; n < 20; n++) link.sendData(lot);
    }
    await ben.close();
    await waitFor(() => reasons.length === 4, { clock, withinMs: 60_000 });
    expect(bytes).toBe(4 * 20 * lot.byteLength);
    expect(reasons).toEqual(Array(4).fill("going-away"));
  });

  it("keeps frames as they were sent, while it frees the memory that they were read into", async () => {
    const [ada, ben] = [await node(), await node()];
    await connect(ben, ada);
    const received: Uint8Array[][] = [];
    ada.echo.context.serve(BulkProtocol, (link) => {
      const frames: Uint8Array[] = []; // not copied
      received.push(frames);
      link.listen({ message: () => {}, data: (some) => frames.push(some), closed: () => {} });
    });
    const sizes = [60_000, 3, 16_000, 1_000, 0, 40_000, 16_372, 700, 9_000, 33_000];
    const sent = Array.from({ length: 40 }, (_, index) =>
      frame(frameKinds.data, new Uint8Array(sizes[index % 10] ?? 0).fill(index + 1)),
    );
    const links = [0, 1].map(() => ben.echo.context.open(BulkProtocol, ada.peer));
    for (const link of await Promise.all(links)) for (const one of sent) link.sendData(one);
    const expected = concatBytes(...sent);
    const isComplete = (frames: readonly Uint8Array[]) =>
      frames.reduce((sum, { byteLength }) => sum + byteLength, 0) >= expected.byteLength;
    const areAll = () => received.length === 2 && received.every(isComplete);
    await waitFor(areAll, { clock, withinMs: 10_000 });
    for (const frames of received) expect(equalBytes(concatBytes(...frames), expected)).toBe(true);
  });

  it("leaves nothing running when it is closed, twice and at once", async () => {
    const resources = (): number =>
      process.getActiveResourcesInfo().filter((kind) => /TCP|Pipe|UDP|TLS|Timeout/.test(kind))
        .length;
    const before = resources();
    const [ada, ben] = [await node(), await node()];
    await ada.echo.context.open(EchoProtocol, (await connect(ada, ben)) as never);
    await Promise.all([ada.close(), ada.close(), ben.close()]);
    await ada.close();
    await waitFor(() => resources() <= before, {
      clock,
      withinMs: 10_000,
      what: "an empty process",
    });
  });
});
