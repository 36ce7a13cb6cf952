import type { GroupId, MosaikError, PeerId, Timer } from "@mosaik/primitives";
import { encodeHex, encodeUtf8 } from "@mosaik/primitives/internal";
import type { ProblemReporter, ServiceContext } from "@mosaik/transport";
import { bondLimits } from "../config.ts";
import { needsNewVersion } from "../machine/outline.ts";
import { cannotContinue } from "../machine/signature.ts";
import { GroupMismatch } from "../problems.ts";
import type { VersionOutline } from "../raft/log.ts";
import type { Hash } from "../storage/records.ts";
import type { Introduction } from "./handshake.ts";

type OutlineDigest = Omit<Introduction["outlines"][number], "isUsed">;

/** The outlines in the form in which members compare them. */
export function digestOutlines(outlines: readonly VersionOutline[], hash: Hash): OutlineDigest[] {
  const digest = (names: readonly string[]): string =>
    encodeHex(hash(encodeUtf8(JSON.stringify(names))).subarray(0, 8));
  return outlines.slice(-bondLimits.outlinesMax).map(({ version, fields, commands }) => ({
    version,
    fields: digest(fields),
    commands: digest(commands),
  }));
}

/** How the machine of a peer differs from that of this member. */
interface Mismatch {
  /** Says what differs and what follows from it, after the name of the machine. */
  readonly describe: (peer: PeerId) => string;
  /** The error for a newcomer. It is absent if the peer's state does not depend on the difference. */
  readonly refusal?: (holder: string) => MosaikError;
}

/** The state machine of this member. */
export interface LocalMachine {
  readonly name: string;
  readonly signature: string;
  readonly outlines: readonly OutlineDigest[];
  /** True if this member's state depends on the outline of a version. */
  readonly hasUsed: (version: number) => boolean;
  readonly latestVersion: number;
  /** True once this member belongs to an instance of the group. */
  readonly holdsState: () => boolean;
  /** Stops this member, which has no state and cannot continue the state of another member. */
  readonly refuse: (error: MosaikError) => void;
}

/**
 * Handles peers that have proved the key, but whose machine has another signature or outline. They get no bond.
 *
 * 1. If only one side holds a state, the other side stops.
 * 2. If both do, or neither does, both report a problem, because only a person can choose.
 * 3. An observer stops nobody: it may have no right to write, and no member continues its copy.
 * 4. Nor does a version that has never been in force: the side with the state may be the faulty release.
 */
export class SignatureCheck {
  readonly #context: ServiceContext;
  readonly #group: GroupId;
  readonly #machine: LocalMachine;
  readonly #problems: ProblemReporter;
  /** The reported peers. Each failed handshake renews the timer that ends the report. */
  readonly #reported = new Map<PeerId, Timer>();

  constructor(context: ServiceContext, group: GroupId, machine: LocalMachine) {
    this.#context = context;
    this.#group = group;
    this.#machine = machine;
    this.#problems = context.diagnostics.problems();
  }

  /** Returns the first difference that rules out a bond with a peer, if there is one. */
  compare(other: Introduction): Mismatch | undefined {
    const { signature, outlines } = this.#machine;
    if (other.signature !== signature) {
      const outcome = other.holdsState
        ? "each keeps a state of its own (split brain)"
        : "they cannot begin the group";
      return {
        describe: (peer) =>
          `begins with ${signature} here, and with ${other.signature} on ${peer}, so ${outcome}`,
        refusal: (holder) => cannotContinue(holder, other.signature, signature),
      };
    }
    for (const held of other.outlines) {
      const { version, isUsed } = held;
      const own = outlines.find((outline) => outline.version === version);
      if (own === undefined) continue;
      const parts = (["fields", "commands"] as const).filter((part) => own[part] !== held[part]);
      if (parts.length === 0) continue;
      const change = `has other ${parts.join(" and ")}`;
      return {
        describe: (peer) =>
          `${change} in version ${version} here than on ${peer}, so they do not work together`,
        ...(isUsed && { refusal: (holder: string) => needsNewVersion(holder, version, [change]) }),
      };
    }
    return undefined;
  }

  /** Handles a peer in whose introduction `compare` has found a difference. */
  mismatched(peer: PeerId, other: Introduction, mismatch: Mismatch): void {
    if (other.memberKind === "observer") return;
    const { name, holdsState, refuse } = this.#machine;
    if (other.holdsState === holdsState()) return this.#report(peer, mismatch);
    if (!other.holdsState) return this.forget(peer);
    if (mismatch.refusal === undefined) return this.#report(peer, mismatch);
    const holder = this.#context.names.inText(`the member ${peer} of '${name}'`);
    refuse(mismatch.refusal(holder));
  }

  isReported(peer: PeerId): boolean {
    return this.#reported.has(peer);
  }

  /** Ends the report about a peer, if there is one. */
  forget(peer: PeerId): void {
    this.#reported.get(peer)?.cancel();
    if (this.#reported.delete(peer)) this.#problems.clear(GroupMismatch, { peer });
  }

  close(): void {
    for (const timer of this.#reported.values()) timer.cancel();
    this.#problems[Symbol.dispose]();
  }

  #report(peer: PeerId, mismatch: Mismatch): void {
    if (!this.#reported.has(peer) && this.#reported.size >= bondLimits.bondsMax) return;
    const { clock, names } = this.#context;
    const { name } = this.#machine;
    this.#reported.get(peer)?.cancel();
    const expiry = clock.after(bondLimits.mismatchReportMs, () => this.forget(peer));
    this.#reported.set(peer, expiry);
    const message = `the machine '${name}' ${mismatch.describe(peer)}: ${GroupMismatch.remedy}`;
    const facts = { group: this.#group, machine: name, peer };
    this.#problems.set(GroupMismatch, facts, names.inText(message));
  }
}
