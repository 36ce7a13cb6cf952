import type { Discovery } from "@mosaik/discovery";
import { MosaikError } from "@mosaik/primitives";
import { abortable, backoffMs, Deadline, sleep, waitAtMost } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import {
  inquiryLimits,
  placesMax,
  requestTimeoutMs,
  reservedPrefix,
  retryBackoff,
} from "../config.ts";
import { inventoryCollection, probe } from "../engine/common-operations.ts";
import { call } from "../engine/operation.ts";
import {
  defaultSpace,
  describeSubject,
  type Placed,
  type Subject,
  subjectOf,
  subjectOfUnit,
  unitOf,
  type Whereabouts,
} from "../engine/spaces/names.ts";
import { findWhereabouts } from "../engine/spaces/whereabouts.ts";
import { dataNodesOffering, servedSpaces } from "./data-nodes.ts";
import { absentIfNotAllowed, Inquiry } from "./inquiry.ts";
import { dataNodeOffer, everySpaceOffer, type Offer, spaceOffer } from "./offers.ts";
import type { SpaceClient } from "./space-client.ts";

/**
 * What a client knows about the spaces in which things are. There is no directory: a thing is in the space that its
 * definition names, unless that space has referred the client to another, or another turns out to have it.
 */
export class Places implements Disposable {
  readonly #context: ServiceContext;
  readonly #discovery: Discovery;
  readonly #clientOf: (space: string) => SpaceClient;
  /** The things that are not where some definition says. Forgetting one could create it there anew. */
  readonly #displaced = new Map<string, string>();
  /** The places of the other things that were used lately. */
  readonly #recent = new Map<string, string>();
  readonly #inquiries = new Map<string, Inquiry>();
  readonly #searches = new Map<string, Promise<void>>();
  /** The spaces for which it is settled which data nodes serve them. */
  readonly #reached = new Set([defaultSpace]);
  #hasSeenNetwork = false;
  readonly #catalog: Disposable;
  #served: readonly string[] = [];

  constructor(
    context: ServiceContext,
    discovery: Discovery,
    clientOf: (space: string) => SpaceClient,
  ) {
    this.#context = context;
    this.#discovery = discovery;
    this.#clientOf = clientOf;
    this.#catalog = discovery.catalog.subscribe(() => {
      const before = this.#served;
      this.#served = servedSpaces(context, discovery);
      if (String(before) !== String(this.#served) && this.#served.length > 0) this.#review();
    });
    this.#served = servedSpaces(context, discovery);
  }

  [Symbol.dispose](): void {
    this.#catalog[Symbol.dispose]();
  }

  /** The space to which the calls on a collection go now. */
  spaceOf(ref: Placed): string {
    const declared = ref.space ?? defaultSpace;
    // Most networks have one space, and their calls should not pay for the others.
    if (this.#displaced.size === 0 && ref.subject === undefined) return declared;
    return this.#displaced.get(keyOf(ref)) ?? this.#movedLock(ref) ?? declared;
  }

  /** Notes that the space `from` has referred the client to the space `to`. */
  relocate(subject: Subject, from: string, to: string): void {
    this.#reached.add(to);
    if (subject.sort !== "lock") this.#displaced.set(unitOf(subject), to);
    else this.#remember(`${from} ${unitOf(subject)}`, to);
    // A lock that has been moved back must not be referred in a circle.
    this.#recent.delete(`${to} ${unitOf(subject)}`);
    if (subject.sort !== "lock" && !this.#served.includes(to))
      void this.#lookElsewhere(subject, to);
  }

  /** A space that has been emptied and stopped refers nobody, so what this client had there may be anywhere by now. */
  #review(): void {
    for (const [key, place] of new Map([...this.#recent, ...this.#displaced])) {
      if (this.#served.includes(place) || this.standsIn(place)) continue;
      const [, lock] = /^[a-z0-9-]+ (mosaik\/lock:.*)$/s.exec(key) ?? [];
      if (lock === undefined) void this.#lookElsewhere(subjectOfUnit(key), place);
      // Unless it is known where a lock went next, the space that has referred it knows whether it has come back.
      else if (!this.#recent.has(`${place} ${lock}`)) this.#recent.delete(key);
    }
  }

  async #lookElsewhere(subject: Subject, gone: string): Promise<void> {
    const holder = await this.follow(subject, gone);
    if (holder !== gone) this.#clientOf(gone).passOn(subject, holder);
  }

  /**
   * Returns a space, unless it has no data node and another has the subject.
   *
   * @param referrer - the space that has named it. It is not asked, because a data node there that lags would say "here".
   */
  async follow(subject: Subject, space: string, referrer?: string): Promise<string> {
    if (this.#served.includes(space)) return space;
    const asking = this.#served
      .filter((one) => one !== referrer)
      .map(async (other) =>
        (await this.#inquiryOf(other).ask(subject))?.kind === "here" ? [other] : [],
      );
    return (await Promise.all(asking)).flat()[0] ?? space;
  }

  /** Finds out where a collection is. It returns no promise if that is known. */
  search(ref: Placed): Promise<void> | undefined {
    const declared = ref.space ?? defaultSpace;
    const subject = subjectOf(ref);
    // Locks leave no trace while they are free, and mosaik's own collections are in every space.
    if (subject.sort === "lock" || subject.name.startsWith(reservedPrefix))
      return this.#reached.has(declared)
        ? undefined
        : this.#once(declared, () => this.#reach(declared));
    const unit = unitOf(subject);
    const known = this.#displaced.get(unit);
    // Opening a collection again also repeats a search for it that has found nothing.
    if (known !== undefined && this.#served.length > 0 && !this.#served.includes(known))
      return this.#once(unit, () => this.#lookElsewhere(subject, known));
    if (known !== undefined || this.#recent.get(unit) === declared) return undefined;
    return this.#once(`${declared} ${unit}`, () => this.#search(subject, declared));
  }

  #movedLock(ref: Placed): string | undefined {
    if (ref.subject?.sort !== "lock") return undefined;
    const unit = keyOf(ref);
    const visited = new Set<string>();
    let space: string | undefined = ref.space ?? defaultSpace;
    for (; space !== undefined && !visited.has(space); space = this.#recent.get(`${space} ${unit}`))
      visited.add(space);
    return [...visited].at(-1);
  }

  #remember(key: string, space: string): void {
    if (this.#recent.size >= placesMax) this.#recent.clear();
    this.#recent.set(key, space);
  }

  #once(key: string, run: () => Promise<void>): Promise<void> {
    const running = this.#searches.get(key) ?? run().finally(() => this.#searches.delete(key));
    this.#searches.set(key, running);
    return running;
  }

  async #search(subject: Subject, declared: string): Promise<void> {
    if (!this.#reached.has(declared)) await this.#reach(declared);
    await this.meetNetwork(declared);
    const unit = unitOf(subject);
    const found = await this.#find(subject, declared);
    // A referral that has arrived meanwhile is more recent.
    if (this.#displaced.has(unit)) return;
    if (found === declared) return this.#remember(unit, declared);
    this.#displaced.set(unit, found);
    this.#reached.add(found);
  }

  /** Asks the other spaces only if the declared one has nothing, so a client that finds its data never meets them. */
  async #find(subject: Subject, declared: string): Promise<string> {
    const { clock, random } = this.#context;
    if (this.standsIn(declared)) return declared;
    const client = this.#clientOf(declared);
    const served = () => servedSpaces(this.#context, this.#discovery);
    const isAlone = () => declared === defaultSpace && served().every((one) => one === declared);
    // Only a data node knows of the spaces that are down.
    if (isAlone()) await client.connected();
    // The other spaces may have come back during that wait.
    const { servedSpaces: seen, missingSpaces } = client.outlook;
    if (isAlone() && seen.length + missingSpaces.length === 0) return declared;
    PLANTED: if (globalThis.plantedBug === "asks-every-space")
      await Promise.all(served().map((space) => this.#inquiryOf(space).ask(subject)));
    const askOwn = () =>
      client.run(call(inventoryCollection, findWhereabouts, subject)).catch(absentIfNotAllowed);
    const spaceIn = (answer: Whereabouts) => ("space" in answer ? answer.space : declared);
    // What has been moved must be found even if the space that it has left is down, or is no more.
    let asking = served().includes(declared) ? askOwn() : undefined;
    const patience = asking?.catch(() => {});
    if (patience && (await waitAtMost(clock, inquiryLimits.ownWaitMs, patience))) {
      const own = await asking;
      // The space to which it was moved may have passed it on, and have been stopped since.
      if (own !== undefined && own.kind !== "absent" && served().includes(spaceIn(own)))
        return spaceIn(own);
    }
    const endMs = clock.monotonic() + requestTimeoutMs;
    const first = served();
    // A client that was cut off may have lost a space from its catalog, which its data node still sees.
    const candidates = () =>
      [...new Set([...first, ...served(), ...client.outlook.servedSpaces])].filter(
        (one) => one !== declared,
      );
    for (let rounds = 1; ; rounds++) {
      const others = candidates();
      const answers = await Promise.all(others.map((space) => this.#inquiryOf(space).ask(subject)));
      const holder = others.find((_, at) => answers[at]?.kind === "here");
      if (holder !== undefined) return holder;
      asking ??= askOwn();
      const own = await asking;
      if (own.kind !== "absent") return spaceIn(own);
      // Something that was dropped after its move stays where it was moved to.
      const referral = answers.find((answer) => answer !== undefined && "space" in answer);
      if (referral !== undefined) return spaceIn(referral);
      const silent = candidates().filter((one) => answers[others.indexOf(one)] === undefined);
      // An election looks new whenever it has no candidate, so it must not depend on the other spaces.
      if (silent.length === 0 || subject.sort !== "collection") {
        const missing = [
          ...silent,
          ...client.outlook.missingSpaces.filter((one) => !others.includes(one)),
        ];
        this.#warnIfMissing(subject, declared, missing);
        return declared;
      }
      if (clock.monotonic() >= endMs) throw unknownWhereabouts(subject, declared, silent);
      client.requestStatus();
      await sleep(clock, backoffMs(retryBackoff, rounds, random), this.#context.signal);
    }
  }

  #warnIfMissing(subject: Subject, declared: string, missing: readonly string[]): void {
    if (missing.length === 0) return;
    const message =
      `${describeSubject(subject)} is taken to be new in the space "${declared}", but no data node of ` +
      `${quoted(missing)} could be asked whether it exists there; if it does, \`mosaik doctor\` will report both`;
    this.#context.log.warn(message, { name: subject.name, space: declared });
  }

  #inquiryOf(space: string): Inquiry {
    const inquiry =
      this.#inquiries.get(space) ?? new Inquiry(this.#context, this.#discovery, space);
    this.#inquiries.set(space, inquiry);
    return inquiry;
  }

  /** Whether the default space serves this space too, as on a laptop. */
  standsIn(space: string): boolean {
    return !this.#isOffered(spaceOffer(space)) && this.#isOffered(everySpaceOffer);
  }

  #isOffered(offer: Offer): boolean {
    return dataNodesOffering(this.#context, this.#discovery, offer).length > 0;
  }

  /** Whether the catalog can be expected to show the spaces that exist. */
  #knowsNetwork(): boolean {
    this.#hasSeenNetwork ||=
      this.#isOffered(everySpaceOffer) ||
      (!this.#isAsking(dataNodeOffer) &&
        this.#discovery.joined.value &&
        this.#isOffered(dataNodeOffer));
    return this.#hasSeenNetwork;
  }

  /** Whether a partial catalog may still lack some of the nodes that make an offer. */
  #isAsking({ kind, id }: Offer): boolean {
    return this.#discovery.isAsking(kind, id);
  }

  /** Waits until the catalog shows whether a space has data nodes of its own. @throws `UNAVAILABLE` */
  async #reach(space: string): Promise<void> {
    const { clock, signal } = this.#context;
    const reason = () => this.#clientOf(defaultSpace).explain();
    using deadline = new Deadline(clock, requestTimeoutMs, { signal, reason });
    const offers = [spaceOffer(space), everySpaceOffer];
    // While there is no data node at all, the one that comes back may be one that stands in.
    const isUnserved = () =>
      this.#knowsNetwork() &&
      this.#isOffered(dataNodeOffer) &&
      !offers.some((one) => this.#isAsking(one));
    await this.#until(
      () => offers.some((one) => this.#isOffered(one)) || isUnserved(),
      deadline.signal,
    );
    this.#reached.add(space);
  }

  /** Waits for the catalog, or else for the space itself: a data node whose seeds are down can still serve. */
  async meetNetwork(space: string): Promise<void> {
    if (this.#knowsNetwork()) return;
    const done = new AbortController();
    const { signal } = done;
    try {
      const knowing = this.#until(() => this.#knowsNetwork(), signal);
      const probing = this.#clientOf(space).read(call(inventoryCollection, probe, null), {
        signal,
      });
      await Promise.race([knowing, probing]);
      // A space in this very process answers before the catalog has arrived.
      if (this.#discovery.isJoining || this.#isAsking(dataNodeOffer))
        await waitAtMost(this.#context.clock, inquiryLimits.waitMs, knowing);
      this.#hasSeenNetwork = true;
    } finally {
      done.abort();
    }
  }

  async #until(isMet: () => boolean, signal: AbortSignal): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const check = (): void => void (isMet() && resolve());
    using _catalog = this.#discovery.catalog.subscribe(check);
    using _joined = this.#discovery.joined.subscribe(check);
    check();
    await abortable(promise, signal);
  }
}

function keyOf(ref: Placed): string {
  return unitOf(subjectOf(ref));
}

function quoted(spaces: readonly string[]): string {
  return spaces.map((space) => `"${space}"`).join(", ");
}

function unknownWhereabouts(
  subject: Subject,
  declared: string,
  silent: readonly string[],
): MosaikError {
  const message =
    `${describeSubject(subject)} is not in the space "${declared}", and was not created, because no data node of ` +
    `${quoted(silent)} says whether it exists there; check that they run, and that this node can reach them`;
  return new MosaikError("UNAVAILABLE", message, { data: { name: subject.name, spaces: silent } });
}
