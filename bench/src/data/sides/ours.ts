import type { Node } from "mosaik";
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
