import { checkOptions, checkType, detached, isPromise, type Logger } from "@mosaik/primitives";
import type { PeerDecision, TicketRule } from "@mosaik/transport";
import { endOf } from "@mosaik/transport/advanced";
import type { PeerInfo } from "./discovery.ts";

/**
 * A rule that decides about a peer: who may produce, consume, call or join. It may answer with a promise: until it
 * resolves, and if it takes longer than 10 seconds, the peer is refused. `now` is the wall-clock time of the node,
 * milliseconds since 1970. A {@link TicketRule}, such as `jwtTickets()` makes, is one too.
 *
 * A synchronous rule is asked twice a second. An asynchronous one is asked when the peer announces itself: at once
 * after a change, such as a renewed ticket.
 */
export interface PeerRule {
  (peer: PeerInfo, now: number): PeerDecision | PromiseLike<PeerDecision>;
  /** A risk of the rule, which a node logs when it begins to use it. */
  readonly warning?: string;
}

/**
 * A {@link PeerRule} that answers at once with `true` or `false`, for the places that cannot wait: conditions, and the
 * `peers` of histories and views. It is asked again when the catalog entry of the peer changes.
 */
export type PeerPredicate = (peer: PeerInfo) => boolean;

/**
 * Checks a rule that a caller gave. `undefined` stands for no rule. A value such as `false` or `null` must not be
 * taken for that, because no rule allows everyone.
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

/** A rule that allows what all of the given ones allow, until the first of them ends; `undefined` without any. */
export function allRules(...given: readonly (PeerRule | undefined)[]): PeerRule | undefined {
  const rules = given.filter((rule) => rule !== undefined);
  if (rules.length < 2) return rules[0];
  const rule: PeerRule = (peer, now) => {
    // What one rule stores with `enterWith()` must not reach the next.
    const answers = rules.map((each) => detached(() => each(peer, now)));
    return answers.some(isPromise) ? Promise.all(answers).then(earliest) : earliest(answers);
  };
  const warnings = rules.flatMap(({ warning }) => warning ?? []);
  return warnings.length === 0 ? rule : Object.assign(rule, { warning: warnings.join("; ") });
}

function earliest(answers: readonly unknown[]): PeerDecision {
  const until = Math.min(...answers.map((answer) => endOf(answer) ?? 0));
  return until === Number.POSITIVE_INFINITY || { until };
}
