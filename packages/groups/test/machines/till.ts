import type { GroupId } from "@mosaik/primitives";
import { z } from "zod";
import { defineMachine, downloadSnapshot, uploadSnapshot } from "../../src/index.ts";
import type { Host } from "./hosts.ts";

/** The rules of the first version. A sale returns the sum of all sales. */
export const tillRules = {
  initial: () => ({ sales: 0 }),
  commands: { sell: z.number() },
  apply: { sell: (state: { sales: number }, cents: number) => (state.sales += cents) },
  query: { sales: (state: { sales: number }) => state.sales },
};

export const Till = defineMachine("till", tillRules);

export const TillWithTips = defineMachine("till", {
  version: 2,
  previous: Till,
  migrate: ({ sales }) => ({ sales, tips: 0 }),
  initial: () => ({ sales: 0, tips: 0 }),
  commands: { ...tillRules.commands, tip: z.number() },
  apply: { ...tillRules.apply, tip: (state, cents) => (state.tips += cents) },
  query: tillRules.query,
});

/** Does what `mosaik groups backup` does. */
export async function backUp({ node }: Host, group: GroupId): Promise<Uint8Array[]> {
  await using client = await node.diagnostics.inspect(node.peer);
  const file: Uint8Array[] = [];
  for await (const part of downloadSnapshot(client, group)) file.push(part);
  return file;
}

/** Does what `mosaik groups restore` does. */
export async function restore({ node }: Host, group: GroupId, file: Uint8Array[]): Promise<void> {
  await using client = await node.diagnostics.inspect(node.peer);
  await uploadSnapshot(client, group, file);
}
