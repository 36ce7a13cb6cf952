import { defineMap, type Node } from "mosaik";
import { z } from "zod";
import {
  type Access,
  type Prepare,
  type Prepared,
  readKeysCount,
  value,
  writtenKeysCount,
} from "../calls.ts";
import { joinNetwork, openTexts } from "../network.ts";

/** A client that uses the public API with default options. */
export async function openOurs(access: Access): Promise<Prepare> {
  const node = await joinNetwork(access);
  return async (workload) => {
    switch (workload.kind) {
      case "write":
        return writes(node, workload.collections);
      case "read":
        return reads(node);
      case "lock":
        return { operate: async () => (await node.lock("bench")).release() };
      case "transfer":
        return transfers(node, workload.accounts);
    }
  };
}

async function writes(node: Node, count: number): Promise<Prepared> {
  const maps = await Promise.all(Array.from({ length: count }, (_, at) => openTexts(node, at)));
  // The count divides the number of keys, so each key belongs to one map, and all workloads store as many entries.
  return {
    operate: async (number) => maps[number % count]?.set(`k${number % writtenKeysCount}`, value),
  };
}

async function reads(node: Node): Promise<Prepared> {
  const map = await openTexts(node);
  await map.setMany(Array.from({ length: readKeysCount }, (_, at) => [`k${at}`, value] as const));
  return {
    async operate(number) {
      const found = await map.get(`k${number % readKeysCount}`);
      if (found !== value) throw new Error(`a read returned ${found}`);
    },
  };
}

async function transfers(node: Node, count: number): Promise<Prepared> {
  const Accounts = defineMap(`accounts-${count}`, { schema: z.number() });
  const accounts = await node.open(Accounts);
  await accounts.setMany(Array.from({ length: count }, (_, at) => [`a${at}`, 0] as const));
  return {
    operate: (number) =>
      node.transaction(async (tx) => {
        const view = tx.open(Accounts);
        const [from, to] = [`a${(2 * number) % count}`, `a${(2 * number + 1) % count}`];
        const [debited = 0, credited = 0] = await Promise.all([view.get(from), view.get(to)]);
        await view.set(from, debited - 1);
        await view.set(to, credited + 1);
      }),
    async verify() {
      let sum = 0;
      for await (const balance of accounts.values()) sum += balance;
      if (sum !== 0) throw new Error(`the transfers have changed the sum by ${sum}`);
    },
  };
}
