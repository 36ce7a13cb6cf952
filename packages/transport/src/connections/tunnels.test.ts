import { silentLogger } from "@mosaik/primitives";
import { randomInteger } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import { World } from "@mosaik/testing";
import { expect, test } from "vitest";
import { createMemoryNetwork } from "../memory/index.ts";
import { composeNode } from "../node.ts";
import type { ServiceContext } from "../service.ts";
import {
  type TunnelListener,
  type TunnelMessage,
  TunnelProtocol,
  TunnelServer,
  type TunnelServerInit,
  tunnelLimits,
} from "./tunnels.ts";

const maxBytesPerHour = 100_000;

/** Sends three times the carrier's limit through a tunnel to a target that echoes it, in chunks of seeded sizes. */
async function echoThroughTunnel(seed: number, access: { readonly secret?: string }) {
  const world = new World({ seed });
  const clock = world.clock();
  const memory = createMemoryNetwork({ clock, random: world.random("network") });
  const create = (context: ServiceContext) => {
    new TunnelServer({
      connections: context,
      clock,
      log: silentLogger,
      carriesFor: "members",
      maxBytesPerHour,
      accept(link) {
        link.send({ kind: "credit", count: tunnelLimits.windowBytes });
        return { message: (message) => void link.send(message), closed() {} };
      },
    });
    return { context, async close() {} };
  };
  const start = (name: string) =>
    world.settle(
      composeNode({
        ...access,
        network: "tunnels",
        transport: memory.transport(),
        services: { raw: { dependencies: [], create } },
        tuning: { system: { clock, random: world.random(name), ed25519 } },
      }),
    );
  const [tool, carrier, target] = [
    await start("tool"),
    await start("carrier"),
    await start("target"),
  ];
  tool.raw.context.setAddresses(carrier.peer, carrier.addresses);
  carrier.raw.context.setAddresses(target.peer, target.addresses);
  const link = await world.settle(tool.raw.context.open(TunnelProtocol, carrier.peer));
  const sizes = world.random("sizes");
  const ended = Promise.withResolvers<string>();
  let echoed = 0;
  link.listen({
    message(message) {
      if (message.kind === "data") echoed += message.bytes.byteLength;
      if (echoed >= 3 * maxBytesPerHour) return link.close();
      link.send({
        kind: "data",
        bytes: new Uint8Array(randomInteger(sizes, 1, tunnelLimits.chunkBytesMax)),
      });
    },
    closed: ({ text }) => ended.resolve(text),
  });
  link.send({ kind: "connect", to: target.peer });
  const reason = await world.settle(ended.promise);
  return { echoed, reason };
}

test.each([1, 2, 3])(
  "a carrier limits the bytes of members, but not of operators (seed %i)",
  async (seed) => {
    const operator = await echoThroughTunnel(seed, { secret: "acf34345b4d512bec12999285075b726" });
    expect(operator.echoed).toBeGreaterThanOrEqual(3 * maxBytesPerHour);
    const member = await echoThroughTunnel(seed, {});
    expect(member.echoed).toBeLessThanOrEqual(maxBytesPerHour / 2);
    expect(member.reason).toContain("limit of bytes");
  },
);

/** A link whose other end is played by the test. */
class PlayedLink {
  readonly peer = "tool";
  readonly sent: TunnelMessage[] = [];
  listener: TunnelListener | undefined;
  full = false;
  closed = false;
  text = "";

  listen(listener: TunnelListener): void {
    this.listener = listener;
  }

  send(message: TunnelMessage): void {
    this.sent.push(message);
  }

  close(name = "normal", text = ""): void {
    if (this.closed) return;
    this.closed = true;
    this.text = text;
    this.listener?.closed({ name, text } as never);
  }
}

/** Returns a function that opens a tunnel through one carrier. */
function playedCarrier({ isOperator = false } = {}) {
  let serve: (link: PlayedLink) => void;
  let far: PlayedLink;
  new TunnelServer({
    clock: new World({ seed: 1 }).clock(),
    log: silentLogger,
    carriesFor: "members",
    maxBytesPerHour: 1e12,
    connections: {
      gate: { allows: () => isOperator },
      connections: { value: new Map([["tool", { address: "/memory/tool" }]]) },
      serve(_: unknown, accept: typeof serve) {
        serve = accept;
      },
      open: async () => far,
    },
  } as unknown as TunnelServerInit);
  return async () => {
    const near = new PlayedLink();
    far = new PlayedLink();
    serve(near);
    near.listener?.message({ kind: "connect", to: "target" } as TunnelMessage);
    return { near, far };
  };
}

test.each([
  ["a member", false, tunnelLimits.ofMembersMax],
  ["an operator", true, tunnelLimits.perPeerMax],
])("%s at its limit of tunnels gets another only after closing one", async (_, isOperator, max) => {
  const open = playedCarrier({ isOperator });
  const first = await open();
  for (let count = 1; count < max; count++) expect((await open()).near.closed).toBe(false);
  expect((await open()).near.text).toBe("too many tunnels are open");
  first.far.close();
  expect((await open()).near.closed).toBe(false);
});

test("members that ignore the window share one limit of unread bytes", async () => {
  const open = playedCarrier();
  const bytes = new Uint8Array(tunnelLimits.chunkBytesMax);
  const flood = async () => {
    const { near, far } = await open();
    near.full = true;
    for (let sent = 0; sent < 0.4 * tunnelLimits.unreadBytesMax; sent += bytes.byteLength)
      far.listener?.message({ kind: "data", bytes });
    return near;
  };
  const links = [await flood(), await flood(), await flood()];
  expect(links.map(({ text }) => text)).toEqual(["", "", "too many bytes wait to be read"]);
  links[0]?.listener?.drained?.();
  expect((await flood()).closed).toBe(false);
});

test("the credit of a slow reader is passed on once its link has room", async () => {
  const { near, far } = await playedCarrier()();
  near.full = true;
  for (const count of [1, 2]) near.listener?.message({ kind: "credit", count });
  expect(far.sent.slice(1)).toEqual([]);
  near.listener?.drained?.();
  expect(far.sent.slice(1)).toEqual([{ kind: "credit", count: 3 }]);
});
