/** @module-tag slow */

import { type Identity, networkId, type PeerId } from "@mosaik/primitives";
import { clampedDate } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import type { TicketRule } from "@mosaik/transport";
import { signRevocation, ticketId } from "@mosaik/transport/internal";
import fc from "fast-check";
import { describe, expect, inject, it } from "vitest";
import { Cluster, type ClusterNode, knownTo } from "../cluster.ts";

const authority = ed25519.identity(new Uint8Array(32).fill(200));
const authorities = [authority.peer];

/** A ticket without a signature: what is tested is the life of a decision, not the signature. */
function ticketOf(peer: PeerId, from: number, until: number, issuer = "us"): string {
  return [issuer, peer, from, until].join("|");
}

/** Asynchronous, like the verification of signatures. */
const admit: TicketRule = async ({ peer, tickets }, now) => {
  const ends = tickets.flatMap((ticket) => {
    const [issuer, holder, from, until] = ticket.split("|");
    const isValid = issuer === "us" && holder === peer && Number(from) <= now;
    return isValid ? [Number(until)] : [];
  });
  return { until: clampedDate(Math.max(0, ...ends)) };
};

const forever = (name: string) => ticketOf(Cluster.peerOf(name), 0, Number.MAX_SAFE_INTEGER);
const isConnected = (one: ClusterNode, other: ClusterNode): boolean =>
  one.network.connections.value.has(other.peer);

/** Nodes `a` and `b`, which admit holders of tickets and have such for good. */
async function ticketed(seed: number) {
  const cluster = new Cluster({ seed });
  const start = (name: string, tickets: readonly string[]) =>
    cluster.start(name, { node: { admit, authorities, tickets } });
  const a = await start("a", [forever("a")]);
  const b = await start("b", [forever("b")]);
  await cluster.converge({ withinMs: 5_000 });
  return { cluster, world: cluster.world, start, a, b, now: () => a.clock.now() };
}

function revocation(
  of: { peer: PeerId } | { ticket: string },
  at: number,
  by: Identity = authority,
) {
  const revoked =
    "peer" in of
      ? { kind: "peer" as const, id: of.peer }
      : { kind: "ticket" as const, id: ticketId(of.ticket) };
  const content = { ...revoked, network: networkId("test"), at, until: at + 86_400_000 };
  return signRevocation({ ...content, isLifted: false }, by);
}

describe("a network that asks for tickets", () => {
  it.each([
    ["no ticket", () => []],
    ["an expired ticket", (peer: PeerId, now: number) => [ticketOf(peer, 0, now - 1)]],
    ["an early ticket", (peer: PeerId, now: number) => [ticketOf(peer, now + 60_000, now + 1e9)]],
    ["a ticket of another issuer", (peer: PeerId) => [ticketOf(peer, 0, 1e15, "them")]],
    ["the ticket of another peer", () => [forever("a")]],
  ])("does not admit a peer with %s, and tells it nothing", async (_, ticketsOf) => {
    const { cluster, world, start, a, b, now } = await ticketed(1);
    const stranger = await start("c", ticketsOf(Cluster.peerOf("c"), now()));
    await world.run(20_000);
    expect([isConnected(a, stranger), isConnected(b, stranger)]).toEqual([false, false]);
    expect(knownTo(stranger)).toEqual([]);
    expect(knownTo(a)).toEqual([b.peer]);
    await cluster.close();
  });

  it("disconnects a peer within a second after its ticket has expired, whatever clocks do", async () => {
    for (const stepMs of [0, -60_000, 60_000]) {
      const { cluster, world, start, a, now } = await ticketed(2);
      const c = await start("c", [ticketOf(Cluster.peerOf("c"), 0, now() + 20_000)]);
      await world.runUntil(() => isConnected(a, c), { withinMs: 5_000 });
      a.clock.step(stepMs);
      const leftMs = Math.max(0, 20_000 - stepMs - (world.elapsedMs % 1));
      await world.runUntil(() => !isConnected(a, c), { withinMs: leftMs + 1_000 });
      if (stepMs < 0) expect(world.elapsedMs).toBeGreaterThan(60_000);
      await cluster.close();
    }
  });

  it("keeps the connection of a peer that renews its ticket", async () => {
    const { cluster, world, start, a, now } = await ticketed(3);
    const c = await start("c", [ticketOf(Cluster.peerOf("c"), 0, now() + 5_000)]);
    await world.runUntil(() => isConnected(a, c), { withinMs: 4_000 });
    const since = a.network.connections.value.get(c.peer)?.since;
    let last: Disposable | undefined;
    for (let renewals = 0; renewals < 10; renewals++) {
      const next = c.discovery.addTicket(ticketOf(c.peer, 0, now() + 5_000));
      last?.[Symbol.dispose]();
      last = next;
      await world.run(4_000);
      expect(a.network.connections.value.get(c.peer)?.since).toEqual(since);
    }
    await world.runUntil(() => !isConnected(a, c), { withinMs: 6_000 });
    await cluster.close();
  });
});

describe("a revocation", () => {
  it("shuts a peer out everywhere within seconds, and from nodes that start later", async () => {
    const { cluster, world, start, a, b, now } = await ticketed(4);
    const c = await start("c", [forever("c")]);
    await cluster.converge({ withinMs: 5_000 });
    const signed = revocation({ peer: c.peer }, now());
    const obeyed = await world.settle(b.network.revoke(signed));
    expect(obeyed.get(a.peer)).toBe(true);
    await world.runUntil(() => !isConnected(a, c) && !isConnected(b, c), { withinMs: 1_000 });
    const d = await start("d", [forever("d")]);
    await world.run(20_000);
    expect(d.network.revocations.value).toEqual([signed]);
    for (const node of [a, b, d]) expect(isConnected(node, c)).toBe(false);
    await cluster.close();
  });

  it("ends what a ticket allowed, also where the ticket is shown again", async () => {
    const { cluster, world, start, a, now } = await ticketed(5);
    const c = await start("c", [forever("c")]);
    await cluster.converge({ withinMs: 5_000 });
    await world.settle(a.network.revoke(revocation({ ticket: forever("c") }, now())));
    expect(a.discovery.info(c.peer)?.tickets).toEqual([]);
    await world.runUntil(() => !isConnected(a, c), { withinMs: 1_000 });
    c.discovery.addTicket(forever("c"));
    await world.run(20_000);
    expect(isConnected(a, c)).toBe(false);
    await cluster.stop(c);
    const next = ticketOf(c.peer, 1, Number.MAX_SAFE_INTEGER);
    const renewed = await start("c", [next]);
    await world.runUntil(() => isConnected(a, renewed), { withinMs: 20_000 });
    await cluster.close();
  });

  it("of anyone but an authority is refused", async () => {
    const { cluster, world, a, b, now } = await ticketed(6);
    const member = ed25519.identity(new Uint8Array(32).fill(201));
    const forged = a.network.revoke(revocation({ peer: b.peer }, now(), member));
    await expect(world.settle(forged)).rejects.toMatchObject({
      code: "VERIFICATION_FAILED",
      detail: "revocation",
    });
    expect(isConnected(a, b)).toBe(true);
    await cluster.close();
  });
});

it("only peers with a ticket that is valid now are connected, whatever tickets come and go", async () => {
  const change = fc.record({
    kind: fc.constantFrom("issue", "early", "foreign", "revoke", "drop", "wait"),
    ms: fc.integer({ min: 1, max: 20_000 }),
  });
  await fc.assert(
    fc.asyncProperty(fc.integer(), fc.array(change, { maxLength: 12 }), async (seed, changes) => {
      const { cluster, world, start, a, now } = await ticketed(seed);
      const c = await start("c", []);
      const held = new Map<string, { readonly until: number; readonly shown: Disposable }>();
      for (const { kind, ms } of changes) {
        const [from, until] = [kind === "early" ? now() + 1e9 : 0, now() + 1_000 + ms];
        const ticket = ticketOf(c.peer, from, until, kind === "foreign" ? "them" : "us");
        const [last] = [...held].slice(-1);
        if (["issue", "early", "foreign"].includes(kind) && held.size < 8 && !held.has(ticket)) {
          const end = kind === "issue" ? until : 0;
          held.set(ticket, { until: end, shown: c.discovery.addTicket(ticket) });
        } else if (last !== undefined && kind === "drop") {
          last[1].shown[Symbol.dispose]();
          held.delete(last[0]);
        } else if (last !== undefined && kind === "revoke") {
          await world.settle(a.network.revoke(revocation({ ticket: last[0] }, now())));
          held.set(last[0], { ...last[1], until: 0 });
        }
        await world.run(ms + 1_500);
        const isAllowed = [...held.values()].some((one) => one.until > now() - 1_000);
        if (!isAllowed) expect(isConnected(a, c)).toBe(false);
      }
      await cluster.close();
    }),
    { numRuns: Math.min(25, 10 * inject("seedsMax")) },
  );
});
