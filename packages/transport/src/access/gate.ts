import type { Clock, Logger, NetworkId, PeerId } from "@mosaik/primitives";
import { every, OncePerTurn } from "@mosaik/primitives/internal";
import { doubtMsMax, reviewIntervalMs } from "../config.ts";
import type { ProblemReporter } from "../diagnostics/problem.ts";
import { type Answer, Answers, type Question } from "./answers.ts";
import { type Grant, GrantSet } from "./grants.ts";
import { lowestLimits, type TicketLimits } from "./limits.ts";
import { type Authorities, operatorUntil } from "./operators.ts";
import { RenewalWatch } from "./renewal-watch.ts";
import type { Revocations } from "./revocations.ts";
import type { Rule, TicketRule } from "./rules.ts";
import type { TicketClock } from "./ticket-clock.ts";
import { lacksUntilText, UntilWatch } from "./until-watch.ts";

/** A peer that asks for something: its id, or its catalog entry. A rule gets the same object. */
export interface Applicant {
  readonly peer: PeerId;
  /** The tickets in its catalog entry, which count only while the peer is not connected. */
  readonly tickets?: readonly string[];
  /** The version of its catalog entry. */
  readonly version?: Question["version"];
}

/** What a peer needs in order to do something: a grant, the consent of a rule, or both. */
export interface Right<Peer = Applicant> {
  /** The grant that the peer needs. Without `admit` and `grants`, every peer has every grant except `operate:node`. */
  readonly grant?: Grant | undefined;
  /** A rule, such as the `allow` of a definition. Pass the same function each time: its answers are cached by it. */
  readonly rule?: Rule<Peer> | undefined;
  /** Where errors of the rule are logged. Default: the node's log. */
  readonly log?: Pick<Logger, "error"> | undefined;
  /**
   * If true, errors of the rule are thrown instead of logged. Use it for a rule that was passed to
   * a single call.
   */
  readonly throws?: boolean;
  /**
   * @internal If true, an asynchronous bare `true` of the rule refuses the peer. It is for rules that may read the data
   * that they guard: no default suits them, because a cluster that they had dissolved would never heal.
   */
  readonly needsUntil?: boolean;
}

/**
 * Decides what peers may do. A node has one gate, and every service asks it before it gives or accepts data.
 *
 * The gate judges a connected peer by the tickets that it has shown on its connection, whether or not it is in the
 * catalog, and this node by its own tickets. Revoked tickets never count, and a banned peer may do nothing.
 *
 * An asynchronous rule is asked again only while its answer is used, so check every right of an open link in each
 * review. Pass that link as `link`, or `"new"` if it is not open yet: until a link has been allowed once, it does not
 * rely on an answer of `right.rule` that is older than a minute.
 *
 * @example
 * ```ts
 * import type { Link, ServiceContext } from "@mosaik/transport";
 *
 * const readPrices = { grant: "read:collection:prices" } as const;
 *
 * export function guard({ gate }: ServiceContext, link: Link<unknown>): Disposable {
 *   if (!gate.allows({ peer: link.peer }, readPrices)) link.close("not-allowed");
 *   return gate.onReview(() => {
 *     if (!gate.stillAllows({ peer: link.peer }, readPrices)) link.close("not-allowed");
 *   });
 * }
 * ```
 */
export interface Gate {
  /** True if peers have only the grants that they were given, because the node has `admit` or `grants`. */
  readonly checksGrants: boolean;
  /** @internal True if this node has `admit`, `grants`, `authorities` or tickets, and so tells its peers apart. */
  readonly hasFinerKeys: boolean;
  /**
   * True if the network's secret is the only credential that this node knows of: it has a secret, and no `admit`,
   * `grants`, `authorities` or tickets. Every connected peer has proved that secret.
   */
  readonly hasOnlySecret: boolean;
  /** True if a peer has a right at this moment. Cheap enough for every request. If false, see {@link Gate.pending}. */
  allows<Peer extends Applicant>(who: Peer, right: Right<Peer>, link?: object | "new"): boolean;
  /**
   * Call this after a refusal. It returns a promise if an asynchronous rule is still deciding, for
   * example because the peer has just shown a new ticket. Ask again when the promise resolves,
   * which takes at most 10 seconds. It returns `undefined` if the refusal stands, even
   * while that refusal is being renewed.
   */
  pending<Peer extends Applicant>(
    who: Peer,
    right: Right<Peer>,
    link?: object | "new",
  ): Promise<void> | undefined;
  /** Like {@link Gate.allows}, but waits for a rule that is still deciding. */
  decide<Peer extends Applicant>(
    who: Peer,
    right: Right<Peer>,
    link?: object | "new",
  ): Promise<boolean>;
  /** @internal Call this after a refusal. It says what to mend if the rule's yes has no `until`, although it needs one. */
  explain<Peer extends Applicant>(who: Peer, right: Right<Peer>): string | undefined;
  /**
   * Like {@link Gate.allows}, for something that is already running, such as a subscription. After one of the peer's
   * tickets was revoked, it gives an asynchronous rule 400 ms to find that the remaining tickets suffice.
   */
  stillAllows<Peer extends Applicant>(
    who: Peer,
    right: Right<Peer>,
    link?: object | "new",
  ): boolean;
  /**
   * @internal True if every admitted peer has a grant of the key space, whatever its tickets say. If the grant ends in
   * `*`, any grant with that prefix will do.
   */
  givesEveryPeer(grant: Grant): boolean;
  /** The limits in a peer's valid tickets, or `undefined` if they have none. Cheap enough for every request. */
  limitsOf(who: Applicant): TicketLimits | undefined;
  /**
   * Calls `review` whenever answers may have changed: after a revocation, a change of tickets or a
   * rule's answer, and twice a second, because tickets expire. In that callback, stop any work that
   * {@link Gate.stillAllows} refuses.
   */
  onReview(review: () => void): Disposable;
}

/** The grants in a node's configuration, by peer id. The key `*` applies to every admitted peer. */
export type ConfiguredGrants = Readonly<Record<string, readonly Grant[]>>;

/** The settings and dependencies of a {@link NodeGate}. */
export interface GateInit {
  readonly network: NetworkId;
  /** The id of this node. */
  readonly local: PeerId;
  readonly clock: Clock;
  readonly log: Pick<Logger, "error">;
  /** True if peers must prove a secret before they are admitted. Default: false. */
  readonly hasSecret?: boolean;
  /** The rule that admits peers to the network, and reads the grants in their tickets. Default: all are admitted. */
  readonly admit?: TicketRule | undefined;
  readonly grants?: ConfiguredGrants | undefined;
  /** The keys whose tickets can grant `operate:node`, whatever `admit` is. Default: none. */
  readonly operators?: Authorities;
  /** Is told of each refusal by a rule. */
  readonly ticketClock?: TicketClock;
  /** Is told of rules that cannot renew their answers. */
  readonly problems?: ProblemReporter;
  /** Returns the idle time that the test kit has skipped since the last call. Unlike a pause, it ages unused answers. */
  readonly takeSkippedMs?: () => number;
  /** Lets the test kit watch each rule. */
  readonly adaptRule?: <Peer extends Applicant>(rule: Rule<Peer>) => Rule<Peer>;
  /** Default: nothing is ever revoked. */
  readonly revocations?: Pick<Revocations, "isBanned" | "withoutRevoked">;
}

/** The parts of a gate that the test kit replaces. */
export type GateWiring = Pick<GateInit, "clock" | "adaptRule" | "takeSkippedMs">;

/** What the ticket of an authority gives to an operator. */
const operatorGrants = new GrantSet(["operate:node"]);

const noTickets: readonly string[] = [];

/** The {@link Gate} of a node, with the methods by which its connections keep it informed. */
export class NodeGate implements Gate {
  readonly checksGrants: boolean;
  /** The right to be connected to this node. */
  readonly admission: Right;
  readonly #init: GateInit;
  readonly #configured: ReadonlyMap<string, GrantSet>;
  /** The tickets that this node and its connected peers have last shown. */
  readonly #shown = new Map<PeerId, readonly string[]>();
  readonly #answers = new WeakMap<Rule<never>, Answers>();
  /** The answers for rights with `needsUntil`. They are apart, because one function may serve both kinds of rights. */
  readonly #answersWithUntil = new WeakMap<Rule<never>, Answers>();
  /** The answers of `admit`. */
  readonly #admissions: Answers | undefined;
  readonly #watch: RenewalWatch;
  readonly #untilWatch: UntilWatch;
  /**
   * For each ticket that a peer shows, the time until which it makes the peer an operator. This
   * way, signatures are verified only once.
   */
  readonly #operatorEnds = new Map<PeerId, readonly number[]>();
  readonly #reviewers = new Set<() => void>();
  readonly #nextReview: OncePerTurn;
  #stopReviews: (() => void) | undefined;

  constructor(init: GateInit) {
    const { admit, grants } = init;
    this.#init = init;
    this.#watch = new RenewalWatch(init.problems);
    this.#untilWatch = new UntilWatch(init.local, init.problems);
    this.checksGrants = admit !== undefined || grants !== undefined;
    const rule = admit as Rule<Applicant> | undefined; // the gate adds the tickets
    this.admission = { rule, needsUntil: true };
    this.#configured = new Map(
      Object.entries(grants ?? {}).map(([peer, given]) => [peer, new GrantSet(given)]),
    );
    this.#nextReview = new OncePerTurn(init.clock, () => this.review());
    this.#admissions = admit && this.#answersOf(admit, this.admission);
  }

  get hasFinerKeys(): boolean {
    const { operators, local } = this.#init;
    const hasAuthorities = operators !== undefined && operators.authorities.length > 0;
    // Tickets are handed out before they are required, and a node may have lost its `admit` by mistake.
    const hasTickets = (this.#shown.get(local) ?? noTickets).length > 0;
    return this.checksGrants || hasAuthorities || hasTickets;
  }

  get hasOnlySecret(): boolean {
    return this.#init.hasSecret === true && !this.hasFinerKeys;
  }

  allows<Peer extends Applicant>(who: Peer, right: Right<Peer>, link?: object | "new"): boolean {
    return this.#allows(who, right, link, 0);
  }

  stillAllows<Peer extends Applicant>(
    who: Peer,
    right: Right<Peer>,
    link?: object | "new",
  ): boolean {
    return this.#allows(who, right, link, doubtMsMax);
  }

  pending<Peer extends Applicant>(
    { peer }: Peer,
    right: Right<Peer>,
    link?: object | "new",
  ): Promise<void> | undefined {
    const parts = partsOf(right.rule).flatMap((part) => this.#answersFor(right).get(part) ?? []);
    const isRefused = parts.some((part) => part.hasRefused(peer, link));
    const open = isRefused ? [] : parts.flatMap((part) => part.pending(peer, link) ?? []);
    if (open.length > 1) return Promise.all(open).then(() => {});
    return open[0] ?? (right.grant && this.#admissions?.pending(peer));
  }

  async decide<Peer extends Applicant>(
    who: Peer,
    right: Right<Peer>,
    link?: object | "new",
  ): Promise<boolean> {
    // The rule may be busy with earlier tickets of the peer, and is then asked about the current
    // tickets next.
    while (!this.allows(who, right, link)) {
      const pending = this.pending(who, right, link);
      if (pending === undefined) return false;
      await pending;
    }
    return true;
  }

  explain<Peer extends Applicant>({ peer }: Peer, right: Right<Peer>): string | undefined {
    const answers = this.#answersFor(right);
    const lacksUntil = partsOf(right.rule).some((part) => answers.get(part)?.lacksUntil(peer));
    return lacksUntil ? lacksUntilText : undefined;
  }

  givesEveryPeer(grant: Grant): boolean {
    return !this.checksGrants || this.#configured.get("*")?.overlaps(grant) === true;
  }

  limitsOf(who: Applicant): TicketLimits | undefined {
    if (this.#init.admit === undefined) return undefined;
    const now = this.#init.clock.now();
    const answer = this.#admissionOf(who, now);
    if (!answer?.grants.some(({ limits }) => limits !== undefined)) return undefined;
    const valid = this.#withoutRevoked(answer.tickets, now);
    const all = answer.grants
      .filter(({ ticket, until }) => now < until && valid.includes(ticket))
      .flatMap(({ limits }) => limits ?? []);
    return all.length > 1 ? lowestLimits(all) : all[0];
  }

  onReview(review: () => void): Disposable {
    const reviewer = (): void => review(); // the same function may be given twice
    this.#reviewers.add(reviewer);
    return { [Symbol.dispose]: () => void this.#reviewers.delete(reviewer) };
  }

  /** Notes the tickets that this node or a connected peer shows from now on. */
  show(peer: PeerId, tickets: readonly string[]): void {
    const isChange = this.#shown.has(peer);
    // A node's first ticket ends what the secret or a local address alone has allowed, even if it has no rules.
    const mayBeFirst = isChange && peer === this.#init.local && !this.hasFinerKeys;
    this.#shown.set(peer, tickets);
    this.#operatorEnds.delete(peer);
    this.#admissions?.noteShown(peer);
    if (mayBeFirst || (isChange && this.#stopReviews !== undefined)) this.#nextReview.schedule();
  }

  /** Forgets the tickets of a peer whose last connection has closed. */
  forget(peer: PeerId): void {
    if (peer !== this.#init.local) this.#shown.delete(peer);
    this.#operatorEnds.delete(peer);
  }

  /** Lets all services check what they have allowed. */
  review(): void {
    for (const reviewer of [...this.#reviewers]) {
      if (this.#reviewers.has(reviewer)) reviewer();
    }
  }

  /** Ends the reviews. Idempotent. */
  close(): void {
    this.#reviewers.clear();
    this.#stopReviews?.();
    this.#stopReviews = () => {};
  }

  #allows<Peer extends Applicant>(
    who: Peer,
    right: Right<Peer>,
    link: object | "new" | undefined,
    doubtMs: number,
  ): boolean {
    const { clock, revocations } = this.#init;
    const { grant, rule, log = this.#init.log } = right;
    const now = clock.now();
    if (revocations?.isBanned(who.peer, now)) return false;
    if (grant !== undefined && !this.#isGranted(who, grant, now)) return false;
    if (rule === undefined) return true;

    // Each part has its own answers, so a part that fails or hangs cannot hide the no of another.
    const question = this.#questionAbout(who, now);
    const parts = partsOf(rule).map((part) => this.#answersOf(part, right));
    const answers = parts.map((part) => part.about(question, log, right.throws));
    if (!answers.every((answer) => this.#isYes(who.peer, answer, now, doubtMs))) return false;
    if (link === undefined) return true;
    if (!parts.every((part) => part.covers(who.peer, link))) return false;
    if (link !== "new") for (const part of parts) part.noteAllowed(who.peer, link);
    return true;
  }

  #isYes(peer: PeerId, answer: Answer, now: number, doubtMs: number): boolean {
    const { clock, ticketClock } = this.#init;
    if (now >= answer.until) {
      ticketClock?.refused(peer, answer.tickets);
      return false;
    }
    if (this.#withoutRevoked(answer.tickets, now) === answer.tickets) return true;
    // The permission may depend on the ticket that was revoked, and the rule has not yet answered
    // without it.
    answer.doubtedAt ??= clock.monotonic();
    return clock.monotonic() - answer.doubtedAt < doubtMs;
  }

  #isGranted(who: Applicant, grant: Grant, now: number): boolean {
    if (!this.checksGrants && grant !== "operate:node") return true;
    if (this.#isGiven(who, grant, now)) return true;
    return operatorGrants.has(grant) && this.#isAppointed(who.peer, now);
  }

  /** True if this node's configuration, or a ticket that `admit` accepts, gives a peer a grant. */
  #isGiven(who: Applicant, grant: Grant, now: number): boolean {
    if (this.#configured.get(who.peer)?.has(grant) || this.#configured.get("*")?.has(grant)) {
      return true;
    }
    const answer = this.#admissionOf(who, now);
    if (answer === undefined || now >= answer.until) return false;
    const valid = this.#withoutRevoked(answer.tickets, now);
    return answer.grants.some(
      ({ ticket, until, set }) => now < until && set.has(grant) && valid.includes(ticket),
    );
  }

  /** True if a connected peer shows a ticket by which an authority has made it an operator. */
  #isAppointed(peer: PeerId, now: number): boolean {
    const { operators } = this.#init;
    const shown = this.#shown.get(peer) ?? noTickets;
    if (operators === undefined || shown.length === 0) return false;
    const ends =
      this.#operatorEnds.get(peer) ?? shown.map((ticket) => operatorUntil(ticket, peer, operators));
    this.#operatorEnds.set(peer, ends);
    const valid = this.#withoutRevoked(shown, now);
    if (!shown.some((ticket, at) => now < (ends[at] ?? 0) && valid.includes(ticket))) return false;
    this.#startReviews(); // the ticket will expire
    return true;
  }

  /** What `admit` says about a peer. It sees tickets only, so a new catalog entry alone is no reason to ask again. */
  #admissionOf(who: Applicant, now: number): Answer | undefined {
    if (this.#admissions === undefined) return undefined;
    const { peer, tickets = noTickets, version } = who;
    const holder = this.#shown.has(peer) ? { peer } : { peer, tickets, version };
    return this.#admissions.about(this.#questionAbout(holder, now), this.#init.log);
  }

  #questionAbout(who: Applicant, now: number): Question {
    const shown = this.#shown.get(who.peer) ?? who.tickets ?? noTickets;
    return { ...who, networkId: this.#init.network, tickets: this.#withoutRevoked(shown, now) };
  }

  #withoutRevoked(tickets: readonly string[], now: number): readonly string[] {
    return this.#init.revocations?.withoutRevoked(tickets, now) ?? tickets;
  }

  #answersFor({ needsUntil }: Right<never>): WeakMap<Rule<never>, Answers> {
    return needsUntil ? this.#answersWithUntil : this.#answers;
  }

  #answersOf(rule: Rule<never>, right: Right<never>): Answers {
    const known = this.#answersFor(right).get(rule);
    if (known !== undefined) return known;
    const { clock, admit } = this.#init;
    const { log = this.#init.log, needsUntil = false } = right;
    const isNew = !this.#answers.has(rule) && !this.#answersWithUntil.has(rule);
    if (isNew && rule.warning !== undefined) log.error(rule.warning, {});
    this.#startReviews();
    const asked = rule as Rule<Question>; // it gets the applicant that came with it
    const answers = new Answers({
      rule: this.#init.adaptRule?.(asked) ?? asked,
      clock,
      watch: this.#watch,
      // Clients choose whom to dial by the grants of peers that are not connected, and cannot wait for those.
      keepsUnused: needsUntil && rule === admit,
      untilWatch: needsUntil ? this.#untilWatch : undefined,
      answered: () => this.#nextReview.schedule(),
    });
    this.#answersFor(right).set(rule, answers);
    return answers;
  }

  /** Nothing expires on a node that has no rules and no operators, so it needs no timer. */
  #startReviews(): void {
    const { clock, local } = this.#init;
    this.#stopReviews ??= every(clock, reviewIntervalMs, () => {
      this.#watch.tick(this.#init.takeSkippedMs?.());
      // No connection keeps this node's own grants in use.
      if (this.#admissions?.has(local)) this.#admissionOf({ peer: local }, clock.now());
      this.review();
    });
  }
}

function partsOf<Peer>(rule: Rule<Peer> | undefined): readonly Rule<Peer>[] {
  return rule === undefined ? [] : (rule.parts ?? [rule]);
}
