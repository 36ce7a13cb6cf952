import type { Digest } from "@mosaik/primitives";
import { releasedTopicsMax } from "./config.ts";
import type { TopicIdentity } from "./rights.ts";

/** What a node must still know of a topic when its name is used again. */
export interface ReleasedTopic extends TopicIdentity {
  /** When a released publisher last published, in monotonic time. */
  readonly publishedAt: number | undefined;
}

/** The topics whose publisher or subscriber was released most recently. */
export class ReleasedTopics {
  // They are kept apart, so that any number of short-lived topics without rules cannot displace a rule.
  readonly #withRules = new Map<Digest, ReleasedTopic>();
  readonly #withoutRules = new Map<Digest, ReleasedTopic>();
  readonly #forgotten: (id: Digest) => void;

  constructor(forgotten: (id: Digest) => void) {
    this.#forgotten = forgotten;
  }

  get(id: Digest): ReleasedTopic | undefined {
    return this.#withRules.get(id) ?? this.#withoutRules.get(id);
  }

  add(
    { kind, name, id, codec, allow }: TopicIdentity,
    publishedAt = this.get(id)?.publishedAt,
  ): void {
    this.#withRules.delete(id);
    this.#withoutRules.delete(id);
    const topics = allow === undefined ? this.#withoutRules : this.#withRules;
    topics.set(id, { kind, name, id, codec, allow, publishedAt });
    const [oldest = id] = topics.keys();
    if (topics.size <= releasedTopicsMax) return;
    topics.delete(oldest);
    this.#forgotten(oldest);
  }
}
