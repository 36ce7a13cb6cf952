import type { Catalog, Discovery } from "@mosaik/discovery";
import type { Digest, PeerId } from "@mosaik/primitives";
import { OncePerTurn } from "@mosaik/primitives/internal";
import type { TopicsEnvironment } from "./environment.ts";
import { offerKinds } from "./registrars.ts";

/**
 * Finds the subscribers of topics whose publishers this node has released. Such a subscriber may have been cut off, and
 * learns what it has missed only from a node that offers the topic.
 *
 * A lookup in the catalog would keep a search for each topic, so this reads the entries instead. A peer whose entry does
 * not list all its topics is asked once about each release: a subscription that begins after its answer missed nothing.
 */
export class LateSubscribers {
  readonly #discovery: Discovery;
  readonly #found: (topic: Digest) => void;
  /** The topics, each with the number of its release. */
  readonly #topics = new Map<Digest, { readonly release: number; readonly entries: Disposable }>();
  /** For the peers that have to be asked, the number of the last release that each has answered about. */
  readonly #answered = new Map<PeerId, number>();
  readonly #asking = new Set<PeerId>();
  readonly #nextReview: OncePerTurn;
  readonly #catalogListener: Disposable;
  #reviewedPeers: Catalog["peers"] | undefined;
  #releases = 0;
  #isClosed = false;

  constructor({ context, discovery }: TopicsEnvironment, found: (topic: Digest) => void) {
    this.#discovery = discovery;
    this.#found = found;
    this.#nextReview = new OncePerTurn(context.clock, () => this.#review());
    this.#catalogListener = discovery.catalog.subscribe(() => {
      if (this.#topics.size > 0) this.#nextReview.schedule();
    });
  }

  /** Begins to look for the subscribers of a topic. */
  add(topic: Digest): void {
    const entries = this.#discovery.holdEntries(offerKinds.subscribe, topic);
    this.#topics.set(topic, { release: ++this.#releases, entries });
    this.#nextReview.schedule();
  }

  delete(topic: Digest): void {
    this.#topics.get(topic)?.entries[Symbol.dispose]();
    this.#topics.delete(topic);
  }

  close(): void {
    this.#isClosed = true;
    this.#catalogListener[Symbol.dispose]();
  }

  #review(): void {
    if (this.#isClosed) return;
    const { peers } = this.#discovery.catalog.value;
    const before = this.#reviewedPeers;
    this.#reviewedPeers = peers;
    for (const [peer, entry] of peers === before ? [] : peers) {
      if (entry === before?.get(peer)) continue;
      this.#report(entry.offers.get(offerKinds.subscribe) ?? []);
      if (entry.more?.has(offerKinds.subscribe) && !this.#answered.has(peer))
        this.#answered.set(peer, 0);
    }
    for (const [peer, answered] of this.#answered) {
      if (!peers.get(peer)?.more?.has(offerKinds.subscribe)) this.#answered.delete(peer);
      else if (answered < this.#releases && !this.#asking.has(peer)) void this.#ask(peer, answered);
    }
  }

  async #ask(peer: PeerId, answered: number): Promise<void> {
    const releases = this.#releases;
    const due: Digest[] = [];
    for (const [topic, { release }] of this.#topics) if (release > answered) due.push(topic);
    this.#asking.add(peer);
    const offered = await this.#discovery.askOnce(peer, offerKinds.subscribe, due);
    this.#asking.delete(peer);
    if (offered === undefined || this.#isClosed) return;
    this.#answered.set(peer, releases);
    this.#report(offered);
    this.#nextReview.schedule();
  }

  #report(offered: Iterable<Digest>): void {
    for (const topic of offered) if (this.#topics.has(topic)) this.#found(topic);
  }
}
