import type { PeerInfo, PeerRule } from "@mosaik/discovery";
import {
  concatBytes,
  type Digest,
  decodeHex,
  decodeId,
  encodeId,
  OncePerTurn,
  type PeerId,
} from "@mosaik/primitives";
import { judge, type PeerRight } from "@mosaik/streams/advanced";
import type { LinkListener } from "@mosaik/transport";
import { framesCost, SendCredit } from "@mosaik/transport/advanced";
import { type NodeEnvironment, viewChunkBytes, viewWindowBytes } from "../history/config.ts";
import type { Position, RunOffset } from "../history/position.ts";
import { ReaderAcceptor } from "../history/reader-acceptor.ts";
import {
  type OpenView,
  offsetsPerMessage,
  type ViewLink,
  type ViewMessage,
  ViewProtocol,
} from "../history/wire.ts";
import type { ViewDefinition } from "./define-view.ts";

/** A view as the server reads it. */
export interface ServedView {
  readonly keys: Iterable<string>;
  readonly version: Position;
  readonly left: readonly RunOffset[];
  readonly missed: number;
  /**
   * Returns the data frame with an entry's current value, or a frame that says that the value
   * cannot be sent. Never throws.
   */
  frameOf(key: string): Uint8Array;
}

/** The registration of a served view, until it is disposed of. */
export interface ViewOffer extends Disposable {
  /** Sends changed entries to the readers. */
  changed(keys: ReadonlySet<string>): void;
}

interface RegisteredView {
  readonly view: ServedView;
  /** A reader needs all of these. */
  readonly needs: readonly PeerRight[];
  /** The readers, each with its last known catalog entry. */
  readonly connections: Map<ViewConnection, PeerInfo>;
}

/** The server for readers of the views that this node folds. */
export class ViewServer {
  readonly #environment: NodeEnvironment;
  readonly #views = new Map<Digest, RegisteredView>();
  readonly #protocol: Disposable;
  readonly #listeners: readonly Disposable[];
  /** One review for all catalog changes in a turn of the event loop. */
  readonly #nextReview: OncePerTurn;

  constructor(environment: NodeEnvironment) {
    this.#nextReview = new OncePerTurn(environment.context.clock, () => this.#review());
    this.#environment = environment;
    const acceptor = new ReaderAcceptor<ViewMessage, ViewLink>(
      environment.context.clock,
      (link, message, opened) => this.#admit(link, message, opened),
    );
    this.#protocol = environment.context.serve(ViewProtocol, (link) => acceptor.accept(link));
    this.#listeners = [
      environment.discovery.catalog.subscribe(() => this.#nextReview.schedule()),
      environment.context.gate.onReview(() => this.#review()),
    ];
  }

  /** Announces and serves a view until the result is disposed of. `given`: the rule in the options of the fold. */
  serve(
    { id, name, allow }: Pick<ViewDefinition<never, never>, "id" | "name" | "allow">,
    view: ServedView,
    given: PeerRule | undefined,
  ): ViewOffer {
    const log = this.#environment.context.log.child(name);
    const needs = [allow.read, given].map((rule) => ({ rule, log }));
    const registered: RegisteredView = { view, needs, connections: new Map() };
    this.#views.set(id, registered);
    const offer = this.#environment.discovery.offer("view.server", id);
    return {
      changed: (keys) => {
        for (const connection of [...registered.connections.keys()]) connection.changed(keys);
      },
      [Symbol.dispose]: () => {
        if (this.#views.get(id) !== registered) return;
        this.#views.delete(id);
        offer[Symbol.dispose]();
        for (const connection of [...registered.connections.keys()]) connection.close("going-away");
      },
    };
  }

  close(): void {
    this.#protocol[Symbol.dispose]();
    for (const listener of this.#listeners) listener[Symbol.dispose]();
  }

  /** Disconnects the readers that have lost their rights. */
  #review(): void {
    const { discovery, context } = this.#environment;
    for (const { needs, connections } of this.#views.values()) {
      for (const [connection, last] of [...connections]) {
        const info = discovery.info(connection.peer) ?? last;
        connections.set(connection, info);
        if (!needs.every((right) => context.gate.stillAllows(info, right)))
          connection.close("not-allowed");
      }
    }
  }

  /** Accepts or refuses a reader, once the rules have decided about it. */
  #admit(link: ViewLink, message: OpenView, opened: (connection: ViewConnection) => void): void {
    if (link.closed) return;
    const { discovery, context } = this.#environment;
    const registered = this.#views.get(decodeId(message.view));
    if (registered === undefined) return link.close("not-found");
    discovery.addEntry(message.entry); // an outdated entry changes nothing
    const info = discovery.info(link.peer);
    if (info === undefined) return link.close("not-allowed");
    const { view, needs, connections } = registered;
    const isAllowed = judge(context.gate, info, (holds) => needs.every(holds));
    if (isAllowed instanceof Promise)
      return void isAllowed.then(() => this.#admit(link, message, opened));
    if (!isAllowed) return link.close("not-allowed");
    const connection = new ViewConnection(link, view, () => connections.delete(connection));
    connections.set(connection, info);
    opened(connection);
  }
}

/**
 * The connection to one reader of a view. Sends all entries, then changed ones. An entry that changes several
 * times before it is sent is sent once, so there are never more waiting keys than entries.
 *
 * Invariant: a version is sent only if no key waits. Then the reader's entries are exactly the view at this
 * version.
 */
class ViewConnection implements LinkListener<ViewMessage> {
  readonly #link: ViewLink;
  readonly #view: ServedView;
  readonly #onClosed: () => void;
  readonly #credit = new SendCredit(viewWindowBytes);
  readonly #waiting: Set<string>;
  #isVersionDue = true;
  #sentLeft: readonly RunOffset[] = [];

  constructor(link: ViewLink, view: ServedView, onClosed: () => void) {
    this.#link = link;
    this.#view = view;
    this.#onClosed = onClosed;
    this.#waiting = new Set(view.keys);
    this.#pump();
  }

  get peer(): PeerId {
    return this.#link.peer;
  }

  changed(keys: ReadonlySet<string>): void {
    for (const key of keys) this.#waiting.add(key);
    this.#isVersionDue = true;
    this.#pump();
  }

  close(reason: "going-away" | "not-allowed"): void {
    this.#link.close(reason);
  }

  message(message: ViewMessage): void {
    if (message.kind !== "credit" || !this.#credit.restore(message.bytes)) {
      return this.#link.close("protocol-violation");
    }
    this.#pump();
  }

  drained(): void {
    this.#pump();
  }

  closed(): void {
    this.#waiting.clear();
    this.#onClosed();
  }

  /** Sends as much as possible now. */
  #pump(): void {
    while (this.#waiting.size > 0 && !this.#link.closed) {
      if (this.#link.full || !this.#sendChunk()) return;
    }
    if (!this.#isVersionDue || this.#link.closed) return;
    this.#isVersionDue = false;
    this.#sendVersion();
  }

  /** Sends some entries; `false` if the credit allows none. */
  #sendChunk(): boolean {
    const frames: Uint8Array[] = [];
    let bytes = 0;
    let cost = 0;
    for (const key of this.#waiting) {
      const frame = this.#view.frameOf(key);
      const next = cost + framesCost(frame, 1);
      if (!(cost === 0 ? this.#credit.allowsOne(next) : this.#credit.allows(next))) break;
      cost = next;
      bytes += frame.byteLength;
      frames.push(frame);
      this.#waiting.delete(key);
      if (bytes >= viewChunkBytes) break;
    }
    if (frames.length === 0) return false;
    this.#credit.spend(cost);
    this.#link.sendData(concatBytes(...frames));
    return true;
  }

  #sendVersion(): void {
    const { version, left } = this.#view;
    if (left !== this.#sentLeft && left.length + this.#sentLeft.length > 0)
      this.#sendOffsets(left, true);
    this.#sentLeft = left;
    this.#sendOffsets(
      [...version].map(([producer, offset]) => ({ producer, ...offset })),
      false,
    );
  }

  #sendOffsets(runs: readonly RunOffset[], isLeft: boolean): void {
    const { missed } = this.#view;
    const all = runs.map(({ producer, incarnation, sequence }) => ({
      producer: encodeId(producer),
      incarnation: decodeHex(incarnation),
      sequence,
    }));
    for (let at = 0; at === 0 || at < all.length; at += offsetsPerMessage) {
      const offsets = all.slice(at, at + offsetsPerMessage);
      const more = isLeft || at + offsetsPerMessage < all.length;
      this.#link.send({ kind: "version", offsets, more, missed, ...(isLeft && { isLeft }) });
    }
  }
}
