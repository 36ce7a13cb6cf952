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
 * A rule may return a promise. The peer is refused until the promise resolves, and also if that
 * takes longer than 10 seconds. A synchronous rule is evaluated again twice a second. An
 * asynchronous rule is evaluated again whenever the peer announces itself, which it does
 * immediately after a change such as a renewed ticket.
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
  const rules = given.filter((rule) => rule !== undefined);
  if (rules.length < 2) return rules[0];
  const rule: PeerRule = (peer, now) => {
    const answers: unknown[] = [];
    try {
      // What one rule stores with `enterWith()` must not reach the next.
      for (const each of rules) answers.push(detached(() => each(peer, now)));
    } catch (error) {
      // Nobody waits for the earlier rules any more, and a rejection would end the process.
      void Promise.allSettled(answers);
      throw error;
    }
    return answers.some(isPromise) ? Promise.all(answers).then(earliest) : earliest(answers);
  };
  const warnings = rules.flatMap(({ warning }) => warning ?? []);
  return warnings.length === 0 ? rule : Object.assign(rule, { warning: warnings.join("; ") });
}

function earliest(answers: readonly unknown[]): PeerDecision {
  for (const answer of answers) {
    if (endOf(answer) === undefined) return answer as PeerDecision; // it is none, so the gate refuses the peer and logs why
  }
  const until = Math.min(...answers.map((answer) => endOf(answer) ?? 0));
  return until === Number.POSITIVE_INFINITY || { until: new Date(until) };
}
