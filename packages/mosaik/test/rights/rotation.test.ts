import { networkId } from "@mosaik/primitives";
import { randomInteger } from "@mosaik/primitives/internal";
import { World } from "@mosaik/testing";
import { createNode, defineFunction, type Node, optionsFromEnv, silentLogger } from "mosaik";
import { createMemoryNetwork } from "mosaik/advanced";
import { issueTicket } from "mosaik/tickets";
import { expect, inject, test } from "vitest";
import { cachingEd25519 as ed25519 } from "../../../discovery/test/caching-ed25519.ts";

const network = "rotation";
const keyOf = (number: number) => new Uint8Array(32).fill(number);
const peerOf = (number: number) => ed25519.identity(keyOf(number)).peer;
const Echo = (number: number) => defineFunction<number, number>(`echo-${number}`);
const members = [1, 2, 3];
const stranger = 4;

async function createKeys(secret: string, issuer: number) {
  const tickets = new Map<number, string>();
  for (const number of [...members, stranger]) {
    const content = { secretKey: keyOf(issuer), peer: peerOf(number), class: "join", network };
    tickets.set(number, (await issueTicket(content)).ticket);
  }
  return { secret, issuer: peerOf(issuer), tickets };
}
const old = await createKeys("5be1c7d04a9f3e6682d7b1409cfa35e8", 10);
const next = await createKeys("9c41e7a05d3b86f2c0178e5fb6d2a394", 11);
type Keys = typeof old;

/** WebCrypto does not run in virtual time, so the rule of MOSAIK_ADMIT judges every ticket in advance. */
async function optionsOf(accepted: readonly Keys[]) {
  const MOSAIK_SECRET = accepted.map(({ secret }) => secret).join(", ");
  const MOSAIK_ADMIT = accepted.map(({ issuer }) => issuer).join(", ");
  const options = optionsFromEnv({ network }, { MOSAIK_SECRET, MOSAIK_ADMIT });
  const valid = new Set<string>();
  for (const [number, ticket] of [...old.tickets, ...next.tickets]) {
    const holder = { peer: peerOf(number), networkId: networkId(network), tickets: [ticket] };
    if (await options.admit?.(holder, Date.now())) valid.add(ticket);
  }
  const admit: typeof options.admit = ({ tickets }) => tickets.some((each) => valid.has(each));
  return { ...options, admit };
}

test.each([1, 2, 3].slice(0, inject("seedsMax")))(
  "all nodes call each other while the secret and the issuer change in any order: seed %d",
  { tags: "slow" },
  async (seed) => {
    const world = new World({ seed });
    const random = world.random("rotation");
    const memory = createMemoryNetwork({ clock: world.clock(), random, latencyMs: [1, 20] });
    const nodes = new Map<number, Node>();
    const renewed = new Set<number>();

    async function restart(number: number, accepted: readonly Keys[]): Promise<Node> {
      await world.settle(nodes.get(number)?.close() ?? Promise.resolve());
      const starting = createNode({
        ...(await optionsOf(accepted)),
        secretKey: keyOf(number),
        tickets: async () => [(renewed.has(number) ? next : old).tickets.get(number) ?? ""],
        seeds: members.filter((other) => other !== number).map((other) => `/memory/${other}`),
        transport: memory.transport({ address: `/memory/${number}` }),
        log: silentLogger,
        tuning: { system: { clock: world.clock(), random, ed25519 } },
      });
      const node = await world.settle(starting);
      node.functions.serve(Echo(number), (value) => value);
      nodes.set(number, node);
      return node;
    }

    async function rollOut(change: (number: number) => unknown): Promise<void> {
      const waiting = [...members];
      while (waiting.length > 0) {
        const [number = 0] = waiting.splice(randomInteger(random, 0, waiting.length - 1), 1);
        await change(number);
        await world.run(3_000); // a node reads a new ticket twice before it shows it
        for (const node of nodes.values()) {
          const calls = members.map((other) => node.functions.call(Echo(other), other));
          expect(await world.settle(Promise.all(calls))).toEqual(members);
        }
      }
    }

    for (const number of members) await restart(number, [old]);
    await rollOut((number) => restart(number, [old, next]));
    await rollOut((number) => renewed.add(number));
    await rollOut((number) => restart(number, [next, old]));
    await rollOut((number) => restart(number, [next]));

    const join = async (accepted: readonly Keys[]) =>
      world.settle((await restart(stranger, accepted)).connect("/memory/1"));
    await expect(join([next]), "the old ticket").rejects.toMatchObject({ code: "NOT_ALLOWED" });
    renewed.add(stranger);
    await expect(join([old, next]), "the old secret").rejects.toMatchObject({
      code: "WRONG_NETWORK",
    });
    await world.settle(Promise.all([...nodes.values()].map((node) => node.close())));
  },
);
