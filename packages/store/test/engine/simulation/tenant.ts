import { deepStrictEqual, ok } from "node:assert/strict";
import type { Dice, Simulation } from "@mosaik/simulator";
import type { TicketRule } from "@mosaik/transport";
import { defineMap, isMosaikError, type Node, rawCodec } from "mosaik";
import { z } from "zod";

/** Less than half of the smallest key space in this simulation. */
const quotaBytes = 24 * 1_024;
const ttlMs = 8_000;
const Shared = defineMap<string, Uint8Array>("shared", {
  schema: z.instanceof(Uint8Array),
  codec: rawCodec,
});

/** Gives every node all grants, and the tenant a quota. */
export const admitTenant: TicketRule = ({ tickets }) => {
  const until = new Date("9999-01-01");
  const limits = { quotaBytes };
  return {
    until,
    grants: tickets.map((ticket) => ({
      ticket,
      until,
      grants: ["*"],
      ...(ticket === "tenant" && { limits }),
    })),
  };
};

/** What the check of a tenant needs from the rest of the simulation. */
interface Surroundings {
  /** A client without a quota. */
  readonly landlord: Node;
  /** The bytes that the encodings add to a key and to a value. */
  readonly extra: { readonly key: number; readonly value: number };
  restartDataNode(): Promise<void>;
}

/**
 * A client with a quota writes into a map that it shares with a client without one. It must be refused exactly when its
 * quota is used up, and get its bytes back however its entries go.
 */
export async function checkTenant(
  sim: Simulation,
  dice: Dice,
  { landlord, extra, restartDataNode }: Surroundings,
): Promise<void> {
  const machine = sim.addMachine({ name: "tenant", options: { tickets: ["tenant"] } });
  await machine.start();
  ok(machine.process);
  const theirs = await landlord.open(Shared);
  const own = await machine.process.node.open(Shared);
  const stored = new Map<string, { bytes: number; chargedBytes: number; hasTtl: boolean }>();

  async function write(key: string, length: number, isTenant: boolean): Promise<void> {
    const hasTtl = dice.chance(0.2);
    const recordBytes = extra.key + key.length + 64;
    const bytes = extra.value + length + (hasTtl ? 2 : 1) * recordBytes;
    const former = stored.get(key) ?? { bytes: 0, chargedBytes: 0 };
    const usedBytes = [...stored.values()].reduce((sum, one) => sum + one.chargedBytes, 0);
    const growth = bytes - former.bytes;
    const isRefused = isTenant && growth > 0 && usedBytes + growth > quotaBytes;
    const refusal = await (isTenant ? own : theirs)
      .set(key, new Uint8Array(length), hasTtl ? { ttlMs } : {})
      .then(
        () => undefined,
        (error: unknown) =>
          isMosaikError(error) ? [error.detail, error.data["usedBytes"]] : error,
      );
    deepStrictEqual(refusal, isRefused ? ["ticket", usedBytes] : undefined);
    if (isRefused) return sim.count("ticket");
    const chargedBytes = isTenant ? bytes + recordBytes + 64 : former.chargedBytes;
    stored.set(key, { bytes, chargedBytes, hasTtl });
  }

  for (let round = 0; round < 3; round++) {
    for (let step = 0; step < 25; step++) {
      const key = `k${dice.between(0, 11)}`;
      if (dice.chance(0.15)) {
        await dice.pick([own, theirs]).delete(key);
        stored.delete(key);
      } else if (dice.chance(0.2)) await write(key, dice.between(1, 1_000), false);
      else await write(key, dice.between(1, 8_000), true);
    }
    if (round === 1) {
      await theirs.clear();
      stored.clear();
    }
    await sim.sleep(ttlMs + 500);
    for (const [key, { hasTtl }] of stored) if (hasTtl) stored.delete(key);
    if (round === 0) await restartDataNode();
    await write("too large", quotaBytes, true);
  }
  await landlord.data.drop(Shared.name);
}
