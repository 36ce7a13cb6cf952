import { idleNameMs } from "@mosaik/discovery/internal";
import { type Digest, MosaikError, type Timer } from "@mosaik/primitives";
import {
  checkDefinition,
  checkOptions,
  checkType,
  onAbort,
  waitUnlessAborted,
} from "@mosaik/primitives/internal";
import type { ServiceFactory } from "@mosaik/transport";
import { listedPresencesMax, presenceLimits } from "../topics/config.ts";
import { decodeTopicValue } from "../topics/define-topic.ts";
import { type Exchange, exchange } from "../topics/exchange.ts";
import type { TopicIdentity } from "../topics/rights.ts";
import { type SubjectPattern, textOfSubjects } from "../topics/subject-tags.ts";
import { checkSubject } from "../topics/subjects.ts";
import type { Topics } from "../topics/topics.ts";
import { version } from "../version.ts";
import type { PresenceDefinition } from "./define-presence.ts";
import type { Presence, PresenceEntry, PresenceReadOptions, TrackedEntry } from "./presence.ts";
import { entryId, type HeldEntry, PresenceReplica } from "./replica.ts";
import { encodeMetadata, Tracker } from "./tracker.ts";
import { EntryWatch } from "./watch.ts";

/**
 * Creates the presence service for `composeNode`. It uses the links of the topics service, and that service's tuning.
 * Every node of `createNode` has it already.
 *
 * @example
 * ```ts
 * import { discovery } from "@mosaik/discovery";
 * import { presence, topics } from "@mosaik/streams/topics";
 *
 * export const services = { discovery: discovery(), topics: topics(), presence: presence() };
 * ```
 */
export function presence(): ServiceFactory<Presence, { topics: Topics }> {
  return {
    package: { name: "@mosaik/streams", version },
    dependencies: ["topics"],
    create: (_context, { topics }) => new PresenceService(topics[exchange]),
  };
}

class PresenceService implements Presence {
  readonly #exchange: Exchange;
  readonly #trackers = new Map<Digest, Tracker>();
  readonly #replicas = new Map<Digest, PresenceReplica>();
  /** The presences whose replicas are kept for the next list, the least recently listed first. */
  readonly #listed = new Map<Digest, Timer>();
  #isClosed = false;

  constructor(exchange: Exchange) {
    this.#exchange = exchange;
  }

  async track<Metadata, Input>(
    definition: PresenceDefinition<Metadata, Input>,
    subject: string,
    key: string,
    metadata: Input,
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): Promise<TrackedEntry<Input>> {
    checkPresence(definition);
    checkSubject(subject);
    checkKey(key);
    checkOptions("track()", options, { signal: true });
    const bytes = encodeMetadata(definition, metadata);
    this.#checkOpen();
    const { id } = definition;
    const tracker =
      this.#trackers.get(id) ??
      new Tracker(
        this.#exchange,
        definition,
        (change) => this.#replicas.get(id)?.applyOwn(change),
        () => this.#trackers.delete(id),
      );
    this.#trackers.set(id, tracker);
    this.#exchange.publisher(definition); // refuses a definition whose codec or rules differ from those in use
    return tracker.track(definition, subject, key, bytes, options.signal);
  }

  async list<Metadata, Input>(
    definition: PresenceDefinition<Metadata, Input>,
    subjects: string | SubjectPattern,
    options: PresenceReadOptions = {},
  ): Promise<PresenceEntry<Metadata>[]> {
    checkOptions("list()", options, { signal: true });
    const watch = await this.watch(definition, subjects, options);
    options.signal?.throwIfAborted();
    this.#checkOpen();
    const entries = watch.entries();
    this.#keepListed(definition);
    watch.end();
    return entries;
  }

  async watch<Metadata, Input>(
    definition: PresenceDefinition<Metadata, Input>,
    subjects: string | SubjectPattern,
    options: PresenceReadOptions = {},
  ): Promise<EntryWatch<Metadata>> {
    checkPresence(definition);
    const pattern = textOfSubjects(subjects);
    checkOptions("watch()", options, { signal: true });
    const { signal } = options;
    this.#checkOpen();
    const replica =
      this.#replicas.get(definition.id) ??
      new PresenceReplica(this.#exchange, definition, () => this.#replicas.delete(definition.id));
    this.#replicas.set(definition.id, replica);
    this.#exchange.subscriber(definition); // refuses a definition whose codec or rules differ from those in use

    let aborting: Disposable | undefined;
    const watch: EntryWatch<Metadata> = new EntryWatch({
      held: () => replica.matching(pattern),
      decode: (held) => decodeEntry(definition, held, replica),
      release: () => {
        aborting?.[Symbol.dispose]();
        replica.remove(pattern, watch);
      },
    });
    const own = this.#trackers.get(definition.id)?.entries.matching(pattern) ?? [];
    const answered = replica.add(pattern, watch, own);
    aborting = onAbort(signal, () => watch.end());
    await waitUnlessAborted(answered, signal);
    return watch;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const tracker of this.#trackers.values()) tracker.close();
    for (const replica of this.#replicas.values()) replica.close();
    for (const timer of this.#listed.values()) timer.cancel();
  }

  #keepListed(definition: TopicIdentity): void {
    const { id } = definition;
    const subscriber = this.#exchange.subscriber(definition);
    this.#dropListed(id);
    subscriber.setKept(true);
    const timer = subscriber.environment.context.clock.after(idleNameMs, () =>
      this.#dropListed(id),
    );
    this.#listed.set(id, timer);
    const [oldest = id] = this.#listed.keys();
    if (this.#listed.size > listedPresencesMax) this.#dropListed(oldest);
  }

  #dropListed(id: Digest): void {
    this.#listed.get(id)?.cancel();
    if (this.#listed.delete(id)) this.#exchange.subscribers.get(id)?.setKept(false);
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new MosaikError("CLOSED", "the presence service is closed");
  }
}

function decodeEntry<Metadata, Input>(
  definition: PresenceDefinition<Metadata, Input>,
  held: HeldEntry,
  { subscriber }: PresenceReplica,
): PresenceEntry<Metadata> | undefined {
  const { subject, key, peer } = held;
  try {
    // A codec may return a view of the bytes, through which a reader could change the replica.
    const metadata = decodeTopicValue(definition, held.metadata.slice());
    return { id: entryId(peer, held), subject, key, metadata, peer };
  } catch (error) {
    const message =
      "a presence entry is left out, because its metadata does not fit this node's schema or codec";
    subscriber.warnings.warn(message, { peer, subject, error });
    return undefined;
  }
}

function checkPresence(definition: { readonly kind: string }): void {
  checkDefinition(definition, "definePresence");
  const isPresence = definition.kind === "presence";
  checkType("the first argument", "a definition made by definePresence()", definition, isPresence);
}

function checkKey(key: string): void {
  checkType("the key", "a string, such as the id of a user", key, typeof key === "string");
  const { keyLengthMax } = presenceLimits;
  if (key.length === 0 || key.length > keyLengthMax) {
    throw new RangeError(`the key must have 1 to ${keyLengthMax} characters, got ${key.length}`);
  }
  // UTF-8 cannot carry half of a surrogate pair, so other nodes would see another key.
  if (/\p{Cs}/u.test(key))
    throw new RangeError(`the key ${JSON.stringify(key)} is not valid Unicode`);
}
