import { type PeerId, silentLogger, WatchSource } from "@mosaik/primitives";
import { ed25519 } from "@mosaik/primitives/system";
import { World } from "@mosaik/testing";
import { expect, it } from "vitest";
import { holePunchingLimits, reachabilityLimits } from "../config.ts";
import { composeNode, type Service, type ServiceContext, type ServiceFactory } from "../index.ts";
import { createMemoryNetwork } from "../memory/index.ts";
import type { ConnectionInfo } from "../service.ts";
import type { Connection } from "../transport.ts";
import { HolePunching, PunchProtocol } from "./hole-punching.ts";
import { ReachProtocol } from "./reach-protocol.ts";
import { Reachability } from "./reachability.ts";

/** A service that hands out its context. */
class Holder implements Service {
  readonly context: ServiceContext;

  constructor(context: ServiceContext) {
    this.context = context;
  }

  async close(): Promise<void> {}
}

const holder: ServiceFactory<Holder> = {
  dependencies: [],
  create: (context) => new Holder(context),
};

/** A node, and a member that asks it to dial others. */
async function pair() {
  const world = new World({ seed: 1 });
  const memory = createMemoryNetwork({ clock: world.clock(), random: world.random("network") });
  const start = (name: string) =>
    world.settle(
      composeNode({
        network: "third-parties",
        transport: memory.transport(),
        services: { holder },
        tuning: { system: { clock: world.clock(), random: world.random(name), ed25519 } },
      }),
    );
  const [node, member] = [await start("node"), await start("member")];
  await world.settle(member.holder.context.connect(node.addresses[0] ?? ""));
  const { context } = node.holder;
  const ports = { connections: context, clock: world.clock(), log: silentLogger };
  return { world, node, context: member.holder.context, ports };
}

const others = Array.from({ length: 50 }, (_, at) => `/ip4/192.0.2.${at + 1}/tcp/25`);

it("a member cannot have a node dial more than a few others to see whether it can be reached", async () => {
  const { world, node, context, ports } = await pair();
  let dials = 0;
  const reachability = new Reachability({
    ...ports,
    diagnostics: node.holder.context.diagnostics,
    transport: { addresses: node.holder.context.addresses },
    relays: { isAutomatic: false, offer: async () => false, onExhausted: () => {}, use: () => {} },
    dialSimultaneously: async () => undefined,
    dial: () => {
      dials += 1;
      return new Promise(() => {}); // it takes long
    },
  });
  for (let links = 0; links < 3; links++) {
    const link = await world.settle(context.open(ReachProtocol, node.peer));
    link.listen({ message: () => {}, closed: () => {} });
    for (const address of others)
      link.send({ kind: "dial", addresses: [address], listeners: [], wantsRelay: true });
  }
  await world.run(1_000);
  expect(dials).toBe(1);
  expect(dials).toBeLessThanOrEqual(reachabilityLimits.dialsMax);
  reachability.close();
});

it("a member cannot have a node dial another address any number of times to punch a hole", async () => {
  const { world, node, context, ports } = await pair();
  let dials = 0;
  const punching = new HolePunching({
    ...ports,
    seenAt: new Map([[context.peer as PeerId, "/ip4/203.0.113.1/tcp/1"]]),
    dial: async () => {
      dials += 1;
      return undefined;
    },
  });
  const link = await world.settle(context.open(PunchProtocol, node.peer));
  let ended = "";
  link.listen({
    message: () => {},
    closed: ({ name }) => {
      ended = name;
    },
  });
  link.send({ kind: "addresses", addresses: others.slice(0, 8) });
  for (let asked = 0; asked < 100; asked++) link.send({ kind: "dial" });
  await world.run(1_000);
  expect([dials, ended]).toEqual([holePunchingLimits.dialsMax, "protocol-violation"]);
  punching[Symbol.dispose]();
});

it("a node forgets the punched address of a peer that is no longer connected", async () => {
  const { world, node, context, ports } = await pair();
  const address = "/ip4/203.0.113.2/tcp/2";
  const dial = async () => ({}) as Connection; // nothing looks at it
  const relayed = { direction: "outbound", address: "/ip4/192.0.2.1/tcp/1/p2p-circuit" };
  // Hole punching reads only these two fields.
  const connections = new WatchSource(new Map([[context.peer, relayed as ConnectionInfo]]));
  using punching = new HolePunching({
    ...ports,
    connections: { ...ports.connections, connections },
    seenAt: new Map([[context.peer, "/ip4/203.0.113.1/tcp/1"]]),
    dial,
  });
  const seenAt = new Map([[node.peer, address]]);
  using _answering = new HolePunching({ ...ports, connections: context, seenAt, dial });
  await world.settle(punching.connect(context.peer));
  await world.settle(punching.connect("another peer" as PeerId));
  expect(punching.hasOpened(address)).toBe(true);
  connections.set(new Map());
  await world.settle(punching.connect("another peer" as PeerId));
  expect(punching.hasOpened(address)).toBe(false);
});

it("a node that could not be dialled at first stops reporting that once it can be", async () => {
  const { world, node, context, ports } = await pair();
  node.holder.context.setAddresses(context.peer, context.addresses.value); // an idle connection is closed
  let isBusy = true;
  const start = (at: ServiceContext, connections: ServiceContext["connections"]): Reachability =>
    new Reachability({
      ...ports,
      connections: { ...at, connections },
      diagnostics: at.diagnostics,
      transport: { addresses: at.addresses },
      relays: { isAutomatic: true, offer: async () => false, onExhausted: () => {}, use: () => {} },
      dialSimultaneously: async () => undefined,
      dial: async () => {
        if (isBusy) throw new Error("no answer in time");
        // Only these members are used.
        const trial = { peer: at.peer, address: node.addresses[0], abort() {} } as Connection;
        for (const end of ends) end.claimTrial(trial);
        return trial;
      },
    });
  // These fields decide whether a peer is asked.
  const outside = {
    direction: "outbound",
    address: others[0],
    since: new Date(1),
  } as ConnectionInfo;
  const open = new WatchSource(new Map<PeerId, ConnectionInfo>());
  const ends = [start(context, new WatchSource(new Map())), start(node.holder.context, open)];
  open.set(new Map([[context.peer, outside]]));
  await world.run(1.5 * reachabilityLimits.askAgainMs);
  expect(node.status.value.problems).toMatchObject([{ name: "node.unreachable" }]);
  isBusy = false;
  await world.run(reachabilityLimits.askAgainMs);
  expect(node.status.value.problems).toEqual([]);
  for (const end of ends) end.close();
});
