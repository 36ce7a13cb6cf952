import assert from "node:assert/strict";
import { createReadStream } from "node:fs";
import { readSnapshot } from "@mosaik/groups";
import { createGroupKey, defineMachine, formatGroupKey, type PeerId, parseGroupKey } from "mosaik";
import { z } from "zod";
import { mosaikIn } from "../cli.ts";
import type { Network } from "../network.ts";
import { range, Sample, sample } from "../samples.ts";
import { type Part, type Place, type Subject, until } from "../subject.ts";

const entries = range(0, 5).map((n) => [n, sample(n)] as const);
const total = 10n ** 30n;

function defineLedgers(part: Part) {
  const First = defineMachine(`${part}-ledger`, {
    initial: () => ({ entries: new Map<number, Sample>() }),
    commands: { put: z.object({ n: z.number(), value: Sample }) },
    apply: { put: (state, { n, value }) => state.entries.set(n, value).size },
    query: { entries: (state) => [...state.entries] },
  });
  const Second = defineMachine(`${part}-ledger`, {
    version: 2,
    previous: First,
    initial: () => ({ ...First.initial(), total: 0n }),
    migrate: (state) => ({ ...state, total: 0n }),
    commands: { ...First.commands, add: z.bigint() },
    apply: { ...First.apply, add: (state, amount) => (state.total += amount) },
    query: { ...First.query, total: (state) => state.total },
  });
  return { First, Second };
}

interface Facts {
  readonly key: string;
  readonly founders: readonly PeerId[];
}

/** Lets the founders join with the second version of the machine, and returns one of the members. */
async function join({ dataNodes, part }: Place, { key, founders }: Facts) {
  const { Second } = defineLedgers(part);
  const [member] = await Promise.all(
    dataNodes
      .filter(({ peer }) => founders.includes(peer))
      .map((node) => node.groups.join(Second, { key: parseGroupKey(key), founders })),
  );
  assert.ok(member, "no data node has the peer id of a founder");
  return member;
}

/** A group of the user's own, whose machine has been upgraded. Its members stay until their nodes end. */
export const group: Subject<Facts> = {
  async write(place) {
    const { First } = defineLedgers(place.part);
    const key = createGroupKey();
    const founders = place.dataNodes.map(({ peer }) => peer);
    const members = await Promise.all(
      place.dataNodes.map((node) => node.groups.join(First, { key, founders })),
    );
    for (const [n, value] of entries) await members[0]?.execute("put", { n, value });
    await Promise.all(members.map((member) => member.close()));

    const facts = { key: formatGroupKey(key), founders };
    const ledger = await join(place, facts);
    // The command is refused until the second version is in force.
    await until("the second version", () => ledger.execute("add", total).catch(() => false));
    return facts;
  },

  async check(place, facts) {
    if (place.isRestored) return;
    const ledger = await join(place, facts);
    const strong = { consistency: "strong" } as const;
    assert.deepEqual((await ledger.query("entries", undefined, strong)).value, entries);
    assert.equal((await ledger.query("total", undefined, strong)).value, total);
    // The group takes commands again, and this one leaves its state as it is.
    assert.equal(await ledger.execute("add", 0n), total);
  },
};

export async function writeGroupBackup(network: Network, file: string): Promise<void> {
  await mosaikIn(network, ["groups", "backup", "earlier-ledger", file]);
}

export async function checkGroupBackup(file: string): Promise<void> {
  const backup = await readSnapshot(defineLedgers("earlier").Second, createReadStream(file));
  assert.deepEqual(backup.query("entries"), entries);
  assert.equal(backup.query("total"), total);
}
