import type { Discovery } from "@mosaik/discovery";
import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { abortable, backoffMs, Deadline, sleep, waitAtMost } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import {
  catalogWaitMs,
  ownSpaceWaitMs,
  placesMax,
  requestTimeoutMs,
  reservedPrefix,
  retryBackoff,
} from "../config.ts";
import { inventoryCollection, probe } from "../engine/common-operations.ts";
import { call } from "../engine/operation.ts";
import { remoteWrite } from "../engine/signature.ts";
import {
  claimNameSignature,
  confirmNameSignature,
  wantNameSignature,
} from "../engine/spaces/claim-operations.ts";
import {
  defaultSpace,
  describeSubject,
  isTaken,
  namesCollection,
  type Placed,
  type Subject,
  type SubjectLocation,
  subjectOf,
  subjectOfUnit,
  unitOf,
} from "../engine/spaces/names.ts";
import { locateSubject } from "../engine/spaces/subject-location.ts";
import { dataNodesOffering, servedSpaces } from "./data-nodes.ts";
import { dataNodeOffer, everySpaceOffer, type Offer, spaceOffer } from "./offers.ts";
import type { SpaceClient, SpaceRead } from "./space-client.ts";

const wantName = remoteWrite(wantNameSignature);
const claimName = remoteWrite(claimNameSignature);
const confirmName = remoteWrite(confirmNameSignature);

/**
 * What a client knows about the spaces in which things are. A thing is in the space that its definition names, unless that
 * space refers the client to another, or lacks it while the default space has a record of it. See `spaces/owners.ts`.
 */
export class SpaceLocator implements Disposable {
  readonly #context: ServiceContext;
  readonly #discovery: Discovery;
  readonly #clientOf: (space: string) => SpaceClient;
  /** The things that are not where some definition says. If one were forgotten, it could look empty there. */
  readonly #displaced = new Map<string, string>();
  /** The places of the other things that were used lately. */
  readonly #recent = new Map<string, string>();
  readonly #searches = new Map<string, Promise<void>>();
  /** The spaces for which it is settled which data nodes serve them. */
  readonly #reached = new Set([defaultSpace]);
  /** The spaces that were passed to {@link forgoStandIn}. */
  readonly #ownSpaces = new Set<string>();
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
      if (this.#served.includes(place) || this.fallsBackToDefault(place)) continue;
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
   * @param referrer - the space that has named it, and would only do so again.
   */
  async follow(subject: Subject, space: string, referrer?: string): Promise<string> {
    if (this.#served.includes(space) || !this.#served.includes(defaultSpace)) return space;
    // The request that follows reports the space that is missing.
    const { owner = space } = await this.#lookUp(subject).catch(() => ({ owner: space }));
    return owner !== referrer && this.#served.includes(owner) ? owner : space;
  }

  /** Takes the steps that get a space a name, and returns the owner of the name, which may be another space. */
  async claim(subject: Subject, space: string): Promise<string> {
    const [own, home] = [this.#clientOf(space), this.#clientOf(defaultSpace)];
    const isNamed = space !== defaultSpace;
    try {
      for (;;) {
        const note = isNamed ? await own.runAhead(call(namesCollection, wantName, subject)) : 0;
        const { owner, after } = await this.#lookUp(subject, space);
        if (owner !== undefined && owner !== space) return owner;
        // A referral to this space is as good as a record. It remains if the space was restored to before the move.
        const isGiven =
          (isNamed && owner === space) ||
          (await home.runAhead(call(namesCollection, claimName, { subject, space, after })));
        const confirming = call(namesCollection, confirmName, { subject, note });
        if (isGiven && (!isNamed || (await own.runAhead(confirming)))) return space;
      }
    } catch (cause) {
      // Whatever has become of the claim, the write that needs it has not been applied.
      if (!isMosaikError(cause, "UNKNOWN_OUTCOME")) throw cause;
      throw isMosaikError(cause.cause) ? cause.cause : own.explain();
    }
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
    const found = await this.#find(subject, declared).catch((error: unknown) => {
      // A node that has no grant for a name could not use it either, and its next request will say so.
      if (isMosaikError(error, "NOT_ALLOWED", "grant")) return declared;
      throw error;
    });
    // A referral that has arrived meanwhile is more recent.
    if (this.#displaced.has(unit)) return;
    if (found === declared) return this.#remember(unit, declared);
    this.#displaced.set(unit, found);
    this.#reached.add(found);
  }

  /** Asks the default space only if the declared one has nothing, so a client that finds its data does not need it. */
  async #find(subject: Subject, declared: string): Promise<string> {
    if (this.fallsBackToDefault(declared)) return declared;
    if (declared === defaultSpace) {
      const client = this.#clientOf(declared);
      const isAlone = () => this.#served.every((one) => one === declared);
      // Only a data node knows of the spaces that are down.
      if (isAlone()) await client.connected();
      const { servedSpaces: seen, missingSpaces } = client.outlook;
      // The other spaces may have come back during that wait.
      if (isAlone() && seen.length + missingSpaces.length === 0) return declared;
    }
    if (declared === defaultSpace) return (await this.#lookUp(subject)).owner ?? declared;
    const askOwn = async (): Promise<string | undefined> => {
      const { output } = await this.#ask(declared, subject);
      if (output.kind === "absent" && output.claim !== "owned") return undefined;
      const space = spaceIn(output, declared);
      // The space to which it was moved may have passed it on, and have been stopped since.
      return space === declared || this.#served.includes(space) ? space : undefined;
    };
    // What has been moved must be found even if the space that it has left is down, or is no more.
    if (!this.#served.includes(declared))
      return (await this.#lookUp(subject)).owner ?? (await askOwn()) ?? declared;
    const asking = askOwn();
    const hasAnswered = await waitAtMost(
      this.#context.clock,
      ownSpaceWaitMs,
      asking.catch(() => {}),
    );
    const own = hasAnswered ? await asking : undefined;
    if (own !== undefined) return own;
    const looking = this.#lookUp(subject).then(({ owner }) => owner);
    const either = [asking.then((one) => one ?? looking), looking.then((one) => one ?? asking)];
    return (await Promise.race(either)) ?? declared;
  }

  /**
   * Finds the owner of a name through the default space, with the version at which that has answered.
   *
   * @param claimant - a space that is known not to have the name.
   */
  async #lookUp(
    subject: Subject,
    claimant?: string,
  ): Promise<{ readonly owner: string | undefined; readonly after: number }> {
    const { clock, random, signal } = this.#context;
    const endMs = clock.monotonic() + requestTimeoutMs;
    for (let rounds = 1; ; rounds++) {
      const { output, point } = await this.#ask(defaultSpace, subject);
      const { recorded, awaited } = output.kind === "absent" ? output : {};
      const isElsewhere = recorded !== undefined && recorded !== claimant;
      const answer = isElsewhere ? (await this.#ask(recorded, subject)).output : output;
      const after = point.version;
      const owner = isTaken(answer) ? spaceIn(answer, recorded ?? defaultSpace) : undefined;
      // A referral back to the default space is of no use while that refuses every claim.
      if (awaited === undefined || (owner ?? defaultSpace) !== defaultSpace)
        return { owner, after };
      if (clock.monotonic() >= endMs) throw unknownOwner(subject, awaited);
      await sleep(clock, backoffMs(retryBackoff, rounds, random), signal);
    }
  }

  #ask(space: string, subject: Subject): Promise<SpaceRead<SubjectLocation>> {
    return this.#clientOf(space).read(call(inventoryCollection, locateSubject, subject));
  }

  /** Whether the default space serves this space too, as on a laptop. */
  fallsBackToDefault(space: string): boolean {
    if (this.#ownSpaces.has(space)) return false;
    return !this.#isOffered(spaceOffer(space)) && this.#isOffered(everySpaceOffer);
  }

  /** Notes that a space has data nodes of its own, even if the catalog does not show them. */
  forgoStandIn(space: string): void {
    this.#ownSpaces.add(space);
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
        await waitAtMost(this.#context.clock, catalogWaitMs, knowing);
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

/** The space that an answer of the space `asked` leads to. */
function spaceIn(answer: SubjectLocation, asked: string): string {
  return "space" in answer ? answer.space : asked;
}

function unknownOwner(subject: Subject, spaces: readonly string[]): MosaikError {
  const message =
    `${describeSubject(subject)} was not found or created, because the default space was restored, and has not yet ` +
    `read the names in "${spaces.join('", "')}"; check that those data nodes run. If they are lost, see \`mosaik data recreate SPACE\` and \`mosaik data retire SPACE\``;
  return new MosaikError("UNAVAILABLE", message, { data: { name: subject.name, spaces } });
}
