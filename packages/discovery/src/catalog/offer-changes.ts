// An entry that cannot list all offers of a kind names their latest changes instead. A peer that has seen an earlier
// entry then asks only about those ids, however many it looks for.
import type { Digest } from "@mosaik/primitives";
import { offerQueryLimits } from "../config.ts";

/** How often the offers of one kind have changed, and which ids changed last. */
export interface OfferChanges {
  readonly revision: number;
  readonly changes: string;
}

/** The number of hexadecimal digits that name one change. */
const digits = 2 * offerQueryLimits.changeBytes;

/** The list is padded to its full length, so that withdrawing an offer never makes it outgrow the entry. */
export const noChanges: OfferChanges = {
  revision: 0,
  changes: "0".repeat(offerQueryLimits.changesMax * digits),
};

/** Records that an id was offered or withdrawn, and forgets the oldest change. */
export function withChange({ revision, changes }: OfferChanges, id: Digest): OfferChanges {
  return { revision: revision + 1, changes: changes.slice(digits) + id.slice(0, digits) };
}

/**
 * Returns those of `ids` that a peer may have offered or withdrawn since an earlier revision of the same run, or
 * `undefined` if its entry does not reach back so far.
 */
export function changedSince(
  revision: number,
  now: OfferChanges,
  ids: Iterable<Digest>,
): Digest[] | undefined {
  const missed = now.revision - revision;
  if (missed === 0) return [];
  const start = now.changes.length - missed * digits;
  if (missed < 0 || start < 0) return undefined;
  const changed = new Set<string>();
  for (let at = start; at < now.changes.length; at += digits)
    changed.add(now.changes.slice(at, at + digits));
  return [...ids].filter((id) => changed.has(id.slice(0, digits)));
}
