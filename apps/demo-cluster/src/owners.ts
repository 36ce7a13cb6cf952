import { addAbortListener } from "node:events";
import { defineFunction, type Leadership, type Node } from "mosaik";
import { z } from "zod";

/** The keys that the recorders share among themselves. Each is the name of an election. */
export const ownedKeys: readonly string[] = Array.from({ length: 24 }, (_, n) => `demo.key-${n}`);

/** Asks a recorder for the keys that it owns now. */
export const ListOwned = defineFunction("demo.list-owned", { output: z.array(z.string()) });

/** Stands for every key, and remembers those that this node owns. */
export function ownKeys(node: Node): void {
  const owned = new Set<string>();
  for (const key of ownedKeys) {
    const own = async ({ signal }: Leadership): Promise<void> => {
      owned.add(key);
      await new Promise((resolve) => addAbortListener(signal, resolve));
      owned.delete(key);
    };
    void node.elect(key, own, { spread: true });
  }
  node.functions.serve(ListOwned, () => [...owned]);
}
