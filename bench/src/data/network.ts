import { createNode, defineMap, type Node } from "mosaik";
import { z } from "zod";
import type { Access, DataNodePlace } from "./calls.ts";

/** Starts a client, or a data node if it is given a folder. All other options have their defaults. */
export function joinNetwork({ secret, seeds }: Access, dir?: string): Promise<Node> {
  return createNode({ network: "bench", secret, seeds, ...(dir !== undefined && { dir }) });
}

/** Starts a data node, and returns its invite. */
export async function startDataNode(place: DataNodePlace): Promise<string> {
  const node = await joinNetwork({ secret: place.secret, seeds: place.addresses }, place.directory);
  return node.invite();
}

/** Opens one of the maps of texts. Most cases use only the first, whose number is 0. */
export function openTexts(node: Node, number = 0) {
  return node.open(defineMap(`texts-${number}`, { schema: z.string() }));
}
