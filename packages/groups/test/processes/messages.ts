import type { GroupStatus, MemberId } from "../../src/index.ts";
import type { Book, Change } from "./ledger.ts";

/** How a member's process is started. */
export interface MemberInit {
  readonly number: number;
  /** From which the keys of this group follow, in hex: no two runs ever meet. */
  readonly secret: string;
  /** The ports of all members, in order of their numbers. */
  readonly ports: readonly number[];
  readonly directory: string;
}

/** A request to a member. */
export type Ask =
  | { readonly kind: "change"; readonly change: Change }
  /** A register, strongly. */
  | { readonly kind: "read"; readonly key: number }
  /** Whenever it leads, it keeps making changes whose operation is its term. There is no answer. */
  | { readonly kind: "lead" }
  /** Everything, strongly. */
  | { readonly kind: "book" };

/** A question to a process and its number. */
export interface Call {
  readonly call: number;
  readonly ask: Ask;
}

/** A message from a member's process: an event or a reply. */
export type Notice =
  | { readonly kind: "joined"; readonly me: MemberId }
  | { readonly kind: "status"; readonly status: GroupStatus }
  | { readonly kind: "answer"; readonly call: number; readonly value: number | Book }
  | { readonly kind: "failure"; readonly call: number; readonly code: string };
