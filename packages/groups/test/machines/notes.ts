import { defineMachine, type Group } from "../../src/index.ts";
import { at } from "../cluster.ts";
import type { Host, HostNetwork } from "./hosts.ts";

/** Keeps each note with the term and the position of its log entry. */
export const Notes = defineMachine("notes", {
  initial: () => ({ notes: [] as { text: string; term: number; position: number }[] }),
  apply: {
    add: ({ notes }, text: string, { term, position }) => notes.push({ text, term, position }),
  },
  query: { all: ({ notes }) => notes },
});

export type NotesGroup = Group<typeof Notes>;

/** A group of three, as the first leader and its followers. */
export interface Trio {
  readonly members: readonly NotesGroup[];
  readonly leader: NotesGroup;
  readonly leaderHost: Host;
  readonly next: NotesGroup;
  readonly nextHost: Host;
  readonly third: NotesGroup;
}

export async function startTrio(network: HostNetwork): Promise<Trio> {
  const members = await network.startAll(() => Notes);
  const leads = members.findIndex(({ when }) => when.isLeader().met);
  return {
    members,
    leader: at(members, leads),
    leaderHost: at(network.hosts, leads),
    next: at(members, (leads + 1) % 3),
    nextHost: at(network.hosts, (leads + 1) % 3),
    third: at(members, (leads + 2) % 3),
  };
}
