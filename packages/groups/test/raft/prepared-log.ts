import { noData, type RaftEntry } from "../../src/raft/log.ts";
import { configuration, type MemberId, type MemberKind } from "../../src/raft/membership.ts";
import type { Disk } from "./disk.ts";

/** Length of the commands in prepared logs. */
export const preparedBytes = 16;

/** The first entry of a group: all founders vote. */
export function genesisEntry(founders: readonly { id: MemberId; kind: MemberKind }[]): RaftEntry {
  const members = founders.map(({ id, kind }) => ({ id, kind, voting: true }));
  return {
    index: 1,
    term: 0,
    kind: "configuration",
    data: noData,
    configuration: configuration(members),
  };
}

/** Writes a log onto a disk: the terms of its entries after genesis. The first one of a term is empty. */
export function prepareLog(
  disk: Disk<unknown>,
  genesis: RaftEntry,
  terms: readonly number[],
  term: number,
): void {
  disk.hard = { instance: "prepared", term, vote: undefined, commit: 1 };
  disk.entries = [genesis];
  for (const entryTerm of terms) {
    const index = disk.lastIndex + 1;
    const isFirst = disk.entries.at(-1)?.term !== entryTerm;
    const data = isFirst ? noData : commandOf(entryTerm, index);
    const kind = isFirst ? "noop" : "command";
    disk.entries.push({ index, term: entryTerm, kind, data, configuration: undefined });
  }
}

/** A command that differs for each term and position. */
function commandOf(term: number, index: number): Uint8Array {
  const bytes = new Uint8Array(preparedBytes);
  new DataView(bytes.buffer).setUint32(0, term * 1_000 + index);
  return bytes;
}
