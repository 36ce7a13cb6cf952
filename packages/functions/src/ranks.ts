// A function that a leader serves announces a rank with its offer, so that callers can tell a former leader from its
// successor without waiting for either. Discovery carries the rank as the note of the offer.
import { offerNoteBytes } from "@mosaik/discovery/internal";
import { digest } from "@mosaik/primitives";

/** A hash of a leadership's id, followed by a token. Both are hexadecimal, and have a fixed length. */
export type Rank = string;

const tokenDigits = 16;
const leadershipDigits = 2 * offerNoteBytes - tokenDigits;

/** The rank of a leader. Its `id` is the same for all leaders whose tokens can be compared. */
export function rankOf({ id, token }: { readonly id: string; readonly token: number }): Rank {
  const leadership = digest("mosaik/functions/leadership", id).slice(0, leadershipDigits);
  return leadership + token.toString(16).padStart(tokenDigits, "0");
}

/** True if both ranks belong to the same leadership, and the first has the later token. */
export function outranks(rank: Rank | undefined, other: Rank | undefined): boolean {
  if (rank === undefined || other === undefined) return false;
  return rank > other && rank.startsWith(other.slice(0, leadershipDigits));
}
