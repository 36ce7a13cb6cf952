import type { PeerId } from "@mosaik/primitives";
import { type ProblemReporter, whileRecent } from "../diagnostics/problem.ts";
import { RuleLacksUntil } from "../problems.ts";

/** Why a peer is refused although the rule has said yes. */
export const lacksUntilText =
  "an asynchronous `admit` or rule of a group has answered `true` instead of `{ until }`, so the peer is refused: answer with the Date up to which the peer may stay while the rule fails. A rule that reads the cluster's own store needs a distant `until` for the data nodes";

/** Reports the rules of a node that must answer `{ until }`, but have answered a bare `true`. */
export class UntilWatch {
  readonly #local: PeerId;
  readonly #problems: ProblemReporter | undefined;
  /** A rule is missing until it has admitted another node or has answered a bare `true`. */
  readonly #admitted = new WeakMap<object, "nobody" | "others">();
  /** The number of rules that have admitted `"nobody"`. */
  #closedRules = 0;

  constructor(local: PeerId, problems: ProblemReporter | undefined) {
    this.#local = local;
    this.#problems = problems;
  }

  /** Notes that a rule's bare `true` has refused a peer. */
  refused(rule: object, peer: PeerId): void {
    if (!this.#admitted.has(rule)) this.#closedRules++;
    const admitted = this.#admitted.get(rule) ?? "nobody";
    this.#admitted.set(rule, admitted);
    // If the problem ended by itself, a node that serves nobody would become ready, and a rolling upgrade would go on.
    const lifetime = admitted === "nobody" ? undefined : whileRecent;
    this.#problems?.set(RuleLacksUntil, { admitted }, lacksUntilText, { peer }, lifetime);
  }

  /** Notes that a rule has allowed a peer. */
  allowed(rule: object, peer: PeerId): void {
    const before = this.#admitted.get(rule);
    if (before === "others" || peer === this.#local) return;
    this.#admitted.set(rule, "others");
    if (before === undefined) return;
    this.#problems?.set(RuleLacksUntil, { admitted: "others" }, lacksUntilText, {}, whileRecent);
    if (--this.#closedRules === 0) this.#problems?.clear(RuleLacksUntil, { admitted: "nobody" });
  }
}
