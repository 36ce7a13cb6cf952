import type { GroupId, MosaikError, PeerId, Timer } from "@mosaik/primitives";
import type { ProblemReporter, ServiceContext } from "@mosaik/transport";
import { bondLimits } from "../config.ts";
import { GroupMismatch } from "../problems.ts";
import { cannotContinue } from "../signature.ts";
import type { Introduction } from "./handshake.ts";

/** The state machine of this member. */
export interface LocalMachine {
  readonly name: string;
  readonly signature: string;
  readonly latestVersion: number;
  /** True once this member belongs to an instance of the group. */
  readonly holdsState: () => boolean;
  /** Stops this member, which has no state and cannot continue the state of another member. */
  readonly refuse: (error: MosaikError) => void;
}

/**
 * Handles peers that have proved the key, but whose machine has another signature. They get no bond.
 *
 * 1. If only one side holds a state, the other side stops.
 * 2. If both do, or neither does, both report a problem, because only a person can choose.
 * 3. An observer stops nobody: it may have no right to write, and no member continues its copy.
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

  /** Handles a peer that has introduced itself with another signature. */
  mismatched(peer: PeerId, other: Introduction): void {
    if (other.memberKind === "observer") return;
    const { name, signature, holdsState, refuse } = this.#machine;
    if (other.holdsState === holdsState()) return this.#report(peer, other);
    this.forget(peer);
    if (!other.holdsState) return;
    const holder = this.#context.names.inText(`the member ${peer} of '${name}'`);
    refuse(cannotContinue(holder, other.signature, signature));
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

  #report(peer: PeerId, other: Introduction): void {
    if (!this.#reported.has(peer) && this.#reported.size >= bondLimits.bondsMax) return;
    const { clock, names } = this.#context;
    const { name, signature } = this.#machine;
    this.#reported.get(peer)?.cancel();
    const expiry = clock.after(bondLimits.mismatchReportMs, () => this.forget(peer));
    this.#reported.set(peer, expiry);
    const outcome = other.holdsState
      ? "each keeps a state of its own (split brain)"
      : "they cannot begin the group";
    const message = `the machine '${name}' begins with ${signature} here, and with ${other.signature} on ${peer}, so ${outcome}: ${GroupMismatch.remedy}`;
    const facts = { group: this.#group, machine: name, peer };
    this.#problems.set(GroupMismatch, facts, names.inText(message));
  }
}
