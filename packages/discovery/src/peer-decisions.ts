import type { Logger } from "@mosaik/primitives";
import { checkOptions, checkType, detached, isPromise } from "@mosaik/primitives/internal";
import type { PeerDecision, TicketRule } from "@mosaik/transport";
import { endOf } from "@mosaik/transport/internal";
import type { PeerInfo } from "./discovery.ts";

/**
 * A rule that decides whether a peer may produce, consume, call or join. It receives the peer and
 * the current time in milliseconds since 1970. A {@link TicketRule}, such as the result of
 * `jwtTickets()`, is also a `PeerRule`.
 *
 * A synchronous rule is asked again twice a second. A rule may also return a promise. A new or
 * changed peer is refused if that promise rejects or takes longer than 10 seconds. While the peer
 * is in use, the rule is asked again in the background every 15 seconds, or sooner if its answer
 * ends sooner. If it fails then, its last answer stands, and the node reports the problem
 * `rule.failing`. The last answer also stands for a peer that has changed only its offers.
 *
 * A bare `true` outlasts errors for at most five minutes, but timeouts and retryable errors of mosaik
 * never end it. Return `{ until }` to choose how long access lasts when the rule cannot answer. A
 * group takes a `GroupRule`, whose asynchronous yes must have that form.
 *
 * A timeout is a rule that takes more than 10 seconds, a `TIMEOUT` of mosaik, an error whose name ends in
 * `TimeoutError`, or an error with the code `ETIMEDOUT`, also as the `cause` of another error. The only error that
 * counts as a no at once is `VERIFICATION_FAILED`, which a verifier of evidence throws. If errors end a `true`, the
 * node logs that, and serves the peer again once the rule says yes.
 *
 * A peer is in use while it has an open link, even an idle one, or keeps trying. If its entry changes, the last
 * answer stands while the rule is asked again. For `admit`, only a change of its tickets counts.
 *
 * Several rules, such as those of a zone, a definition and a producer, are asked separately. Each must allow the
 * peer, so a no from one counts even while another fails.
 *
 * @example
 * ```ts
 * import type { PeerRule } from "mosaik";
 *
 * const trusted = new Set([node.peer]);
 * const isTrusted: PeerRule = ({ peer }) => trusted.has(peer);
 * const Audit = defineStream("audit", { schema: z.string(), allow: { consume: isTrusted } });
 * ```
 */
export interface PeerRule {
  (peer: PeerInfo, now: number): PeerDecision | PromiseLike<PeerDecision>;
  /** Describes a risk of this rule. A node logs it when it first uses the rule. */
  readonly warning?: string;
  /** @internal The rules that this rule combines. The gate asks each of them separately. */
  readonly parts?: readonly PeerRule[];
}

/**
 * A {@link PeerRule} that returns `true` or `false` synchronously. Conditions and the `peers`
 * option of views need this form, because they cannot wait. It is evaluated again
 * when the peer's catalog entry changes.
 */
export type PeerPredicate = (peer: PeerInfo) => boolean;

/**
 * Checks a rule that a caller has passed. `undefined` means that there is no rule. A value such as
 * `false` or `null` must not be treated the same way, because the absence of a rule allows
 * everyone.
 *
 * @throws `TypeError` if the rule is not a function.
 */
export function checkRule(name: string, rule: unknown): void {
  if (rule === undefined || typeof rule === "function") return;
  checkType(name, 'a function of a peer, such as ({ tags }) => tags.has("admin")', rule, false);
}

/**
 * Checks an option that has a rule for each role, such as `allow: { produce, consume }`.
 *
 * @throws `TypeError` if it is not an object with at least one rule, or if it has an unknown role.
 */
export function checkPolicy(name: string, policy: unknown, roles: object): void {
  if (policy === undefined) return;
  const expected = `an object with rules, such as { ${Object.keys(roles).join(", ")} }`;
  checkType(name, expected, policy, typeof policy === "object" && policy !== null);
  checkOptions(name, policy, roles);
  const rules = Object.keys(roles).map((role) => [role, Reflect.get(Object(policy), role)]);
  for (const [role, rule] of rules) checkRule(`${name}.${role}`, rule);
  // A promise that was not awaited, or a Set of peers, has no unknown role, and no rule either.
  if (rules.some(([, rule]) => rule !== undefined)) return;
  throw new TypeError(`${name} has no rule, so it would allow everyone: expected ${expected}`);
}

/**
 * Wraps a user's predicate so that a peer matches only if the answer is `true`. If the predicate throws or answers
 * with a promise, the peer does not match and an error is logged.
 */
export function safePredicate(predicate: PeerPredicate, log: Pick<Logger, "error">): PeerPredicate {
  let isPromiseReported = false;
  return (peer) => {
    try {
      const answer: unknown = detached(() => predicate(peer));
      if (!isPromise(answer)) return answer === true;
      answer.then(undefined, () => {}); // nobody waits for it, and a rejection would end the process
      if (!isPromiseReported) {
        log.error("`peers` must answer at once here, but returned a promise, so no peer matches");
      }
      isPromiseReported = true;
    } catch (error) {
      log.error("a peer predicate threw an error, so the peer does not match", {
        peer: peer.peer,
        error,
      });
    }
    return false;
  };
}

/**
 * Combines rules. The result allows a peer only while all of the rules allow it. Returns
 * `undefined` if there are no rules.
 */
export function allRules(...given: readonly (PeerRule | undefined)[]): PeerRule | undefined {
  const parts = given.flatMap((rule) => rule?.parts ?? rule ?? []);
  if (parts.length < 2) return parts[0];
  // The gate asks the parts. This is for an application that calls a rule of a zone's definition itself.
  const rule: PeerRule = async (peer, now) => {
    const results = await Promise.allSettled(
      parts.map(async (part) => detached(() => part(peer, now))),
    );
    const ends = results.flatMap((one) =>
      one.status === "fulfilled" ? (endOf(one.value) ?? 0) : [],
    );
    const until = Math.min(...ends);
    if (until <= now) return false;
    for (const one of results) if (one.status === "rejected") throw one.reason;
    return until === Number.POSITIVE_INFINITY || { until: new Date(until) };
  };
  return Object.assign(rule, { parts });
}
