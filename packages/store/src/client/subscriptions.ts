import { MosaikError } from "@mosaik/primitives";
import { watchesMax } from "../config.ts";
import type { EngineRef } from "../engine/operation.ts";
import { decodeFailure } from "../engine/requests.ts";
import { moveNoticeOf } from "../engine/spaces/subject-location.ts";
import type { Key } from "../engine/table.ts";
import { type Change, decodeChanges, type KeyspaceLink } from "../engine/wire.ts";

/** The callbacks of a subscription. They are called synchronously, in order, and must not throw. */
export interface ChangeListener {
  /**
   * Every change up to `version` has now been delivered, each once and in order. The changes of one write always come
   * together. The first call, which may have no changes, says that the subscription has started.
   */
  changes(changes: readonly Change[], version: number): void;
  /**
   * Changes were missed, or the key space was restored, so anything derived from earlier changes is
   * invalid. The changes after `version` follow. This may also be the first call.
   */
  resync(version: number): void;
  /** The data node has confirmed that nothing has changed since the last call, up to `version`. It does so regularly. */
  current?(version: number): void;
  /**
   * The subscription has ended, with `CLOSED`, `DATA_LOST`, `NOT_ALLOWED` or `OVERLOADED`. A
   * subscription does not fail just because no data node is ready.
   */
  failed(error: MosaikError): void;
}

/** The keys that a subscription follows. */
export interface SubscribeOptions {
  /** Default: all keys. Clearing the collection is delivered in any case. */
  readonly prefix?: Key | undefined;
  /** The version after which to start. Default: the version that the data node has when the request reaches it. */
  readonly after?: number | undefined;
  /** True if another space has referred the subscription to this one. */
  readonly isReferred?: boolean | undefined;
}

/** Takes over a subscription that a space has refused because of a move, with the version to resume after. */
export type Referral = (refusal: MosaikError, after: number | undefined) => void;

interface CollectionSubscription {
  readonly collection: EngineRef;
  readonly prefix: Key;
  readonly listener: ChangeListener;
  readonly referred: Referral;
  readonly isReferred: boolean | undefined;
  /** Whether the cursor is a version that the caller has given, or that the listener has been told. */
  hasPosition: boolean;
  /** The version to resume after. It is unknown until the subscription has first been sent. */
  cursor: number | undefined;
  /** Its id on the present link. */
  id: number | undefined;
  /** Whether the epoch has changed since the listener last heard anything. */
  needsResync: boolean;
  /** The changes of a version that has not arrived completely yet. */
  incomplete: Change[];
}

/** A client's subscriptions to changes. They resume where they left off on each new link. */
export class Subscriptions {
  readonly #all = new Set<CollectionSubscription>();
  readonly #unsent = new Set<CollectionSubscription>();
  /** The subscriptions that the data node has not answered yet over the present link. */
  readonly #starting = new Set<CollectionSubscription>();
  readonly #byId = new Map<number, CollectionSubscription>();
  readonly #attachedLink: () => KeyspaceLink | undefined;
  #lastId = 0;

  constructor(attachedLink: () => KeyspaceLink | undefined) {
    this.#attachedLink = attachedLink;
  }

  get isBusy(): boolean {
    return this.#all.size > 0;
  }

  get haveAllStarted(): boolean {
    return this.#starting.size === 0;
  }

  /** @throws `OVERLOADED` if the client has too many subscriptions. */
  add(
    collection: EngineRef,
    { prefix = "", after, isReferred }: SubscribeOptions,
    listener: ChangeListener,
    referred: Referral,
  ): Disposable {
    if (this.#all.size >= watchesMax) {
      throw new MosaikError(
        "OVERLOADED",
        `a node can have ${watchesMax} watches; end some of them first`,
      );
    }
    const { name, kind, codec } = collection;
    const subscription: CollectionSubscription = {
      collection: { name, kind, codec },
      prefix,
      listener,
      referred,
      isReferred,
      hasPosition: after !== undefined,
      cursor: after,
      id: undefined,
      needsResync: false,
      incomplete: [],
    };
    this.#all.add(subscription);
    this.#starting.add(subscription);
    this.#unsent.add(subscription);
    return { [Symbol.dispose]: () => this.#remove(subscription) };
  }

  /** Sends the subscriptions that the data node does not have yet. `version` is the latest that the client knows of. */
  send(link: KeyspaceLink, version: number): void {
    for (const subscription of this.#unsent) {
      const { collection, prefix, cursor, needsResync, isReferred } = subscription;
      subscription.id = ++this.#lastId;
      this.#byId.set(subscription.id, subscription);
      link.send({
        kind: "watch",
        id: subscription.id,
        collection,
        prefix,
        after: needsResync ? undefined : cursor,
        isReferred,
      });
      // If the link ends before the answer, starting afresh on the next link would skip the changes in between.
      subscription.cursor ??= version;
    }
    this.#unsent.clear();
  }

  /** The link has ended, so every subscription has to be sent again. */
  detached(): void {
    for (const subscription of this.#all) this.#reset(subscription);
  }

  /**
   * Versions of the former epoch mean nothing now, so every subscription that had begun starts
   * again.
   */
  epochChanged(): void {
    for (const subscription of this.#all) {
      if (subscription.cursor === undefined) continue;
      this.#unwatch(subscription);
      this.#reset(subscription);
      subscription.needsResync = true;
    }
  }

  /** The data node has confirmed that all subscriptions are complete up to a version. */
  advance(version: number): void {
    for (const subscription of this.#byId.values()) {
      if (this.#starting.has(subscription)) continue;
      subscription.cursor = Math.max(subscription.cursor ?? 0, version);
      subscription.listener.current?.(subscription.cursor);
    }
  }

  changes(id: number, version: number, encoded: Uint8Array): void {
    const subscription = this.#byId.get(id);
    if (subscription === undefined) return;
    if (subscription.needsResync) return this.resync(id, version);
    const received = subscription.incomplete.concat(decodeChanges(encoded));
    const complete = received.findLastIndex((change) => change.version <= version) + 1;
    subscription.incomplete = received.splice(complete);
    subscription.cursor = version;
    subscription.hasPosition = true;
    this.#starting.delete(subscription);
    subscription.listener.changes(received, version);
  }

  resync(id: number, version: number): void {
    const subscription = this.#byId.get(id);
    if (subscription === undefined) return;
    subscription.incomplete = [];
    subscription.cursor = version;
    subscription.hasPosition = true;
    this.#starting.delete(subscription);
    subscription.needsResync = false;
    subscription.listener.resync(version);
  }

  /** The data node has refused a subscription, or has ended it because this node has lost the grant. */
  refused(id: number, outcome: Uint8Array): void {
    const subscription = this.#byId.get(id);
    const error = decodeFailure(outcome);
    if (subscription !== undefined && error !== undefined) this.#end(subscription, error);
  }

  /** Ends the subscriptions to the collections that `isAffected` selects, as if the data node had referred them. */
  refer(referral: MosaikError, isAffected: (collection: EngineRef) => boolean): void {
    for (const subscription of [...this.#all])
      if (isAffected(subscription.collection)) this.#end(subscription, referral);
  }

  #end(subscription: CollectionSubscription, error: MosaikError): void {
    this.#remove(subscription);
    const { movedTo, subject } = moveNoticeOf(error) ?? {};
    if (subject === undefined) return subscription.listener.failed(error);
    const { hasPosition, needsResync, cursor } = subscription;
    // One that has not begun starts at the present, unless it has to wait, and might miss this client's next writes.
    const otherwise = needsResync || movedTo === undefined ? 0 : undefined;
    subscription.referred(error, hasPosition && !needsResync ? cursor : otherwise);
  }

  /** Ends the subscriptions to the collections that `isAffected` selects. */
  fail(error: MosaikError, isAffected: (collection: EngineRef) => boolean): void {
    for (const subscription of [...this.#all]) {
      if (!this.#all.has(subscription) || !isAffected(subscription.collection)) continue;
      this.#remove(subscription);
      subscription.listener.failed(error);
    }
  }

  #reset(subscription: CollectionSubscription): void {
    if (subscription.id !== undefined) this.#byId.delete(subscription.id);
    subscription.id = undefined;
    this.#starting.add(subscription);
    subscription.incomplete = [];
    this.#unsent.add(subscription);
  }

  #remove(subscription: CollectionSubscription): void {
    this.#unwatch(subscription);
    this.#reset(subscription);
    this.#unsent.delete(subscription);
    this.#starting.delete(subscription);
    this.#all.delete(subscription);
  }

  #unwatch({ id }: CollectionSubscription): void {
    if (id !== undefined) this.#attachedLink()?.send({ kind: "unwatch", id });
  }
}
