import assert from "node:assert/strict";
import { once } from "node:events";
import type { Leadership, Node } from "mosaik";
import { mosaikIn } from "../cli.ts";
import { longLeaseMs, type Subject, shortLeaseMs } from "../subject.ts";

interface Facts {
  readonly held: { readonly peer: string; readonly token: number; readonly sinceMs: number };
  readonly releasedToken: number;
  readonly abandonedToken: number;
  readonly leaderToken: number;
}

/** What `mosaik data locks --json` prints. */
interface Listing {
  readonly locks: readonly {
    readonly name: string;
    readonly holder: { peer: string; token: number; leaseMs: number; since: string };
  }[];
}

export const locks: Subject<Facts> = {
  async write({ client, part }) {
    const released = await client.lock(`${part}.released`);
    await released.release();
    const abandoned = await client.lock(`${part}.abandoned`, { leaseMs: shortLeaseMs });
    const { token } = await client.lock(`${part}.held`, { leaseMs: longLeaseMs });
    const held = { peer: client.peer, token, sinceMs: Date.now() };
    return {
      held,
      releasedToken: released.token,
      abandonedToken: abandoned.token,
      leaderToken: await winElection(client, `${part}.leader`),
    };
  },

  async check({ client, part, isRestored }) {
    if (isRestored) return;
    await assert.rejects(client.lock(`${part}.held`, { waitMs: 0 }), { code: "TIMEOUT" });
  },

  async resume(place, facts) {
    const { client, part } = place;
    await using released = await client.lock(`${part}.released`);
    assert.ok(released.token > facts.releasedToken);
    await using abandoned = await client.lock(`${part}.abandoned`);
    assert.ok(abandoned.token > facts.abandonedToken);
    assert.ok((await winElection(client, `${part}.leader`)) > facts.leaderToken);
    if (place.isRestored) return;

    const listing: Listing = JSON.parse(await mosaikIn(place, ["data", "locks", "--json"]));
    const holder = listing.locks.find(({ name }) => name === `${part}.held`)?.holder;
    assert.ok(holder, "the held lock is not listed");
    const { peer, token, sinceMs } = facts.held;
    assert.deepEqual([holder.peer, holder.token, holder.leaseMs], [peer, token, longLeaseMs]);
    assert.ok(Math.abs(Date.parse(holder.since) - sinceMs) < 60_000, `held since ${holder.since}`);
  },
};

/** Resolves with the token when a node leads an election. It goes on leading until it closes. */
function winElection(node: Node, name: string): Promise<number> {
  // COMPAT(9b0124bb5): it calls the method `elect`, and ends a leadership whose function returns.
  const lead: Node["lead"] = node.lead ?? Reflect.get(node, "elect");
  return new Promise((resolve, reject) => {
    const run = ({ token, signal }: Leadership) => {
      resolve(token);
      return once(signal, "abort");
    };
    lead(name, run, { leaseMs: shortLeaseMs }).catch(reject);
  });
}
