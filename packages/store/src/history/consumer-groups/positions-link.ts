import { LinkSupervisor } from "@mosaik/discovery";
import { decodeHex, decodeId, encodeHex, encodeId, type PeerId } from "@mosaik/primitives";
import type { StreamIdentity } from "@mosaik/streams";
import { isDefinition } from "@mosaik/streams/advanced";
import { fetchBackoff, fetchWindowBytes, type HistoryEnvironment } from "../config.ts";
import {
  type HistoryLink,
  type HistoryMessage,
  HistoryProtocol,
  offsetsPerMessage,
} from "../wire.ts";
import type { GroupPosition, GroupPositions, PositionsListener } from "./group-positions.ts";

/** Sends the positions of consumer groups to another keeper: first all of them, then each that advances. */
export class PositionsSender {
  readonly #link: HistoryLink;
  readonly #subscription: Disposable;
  /** The latest position of each group that waits for room on the link. */
  readonly #unsent = new Map<string, GroupPosition>();
  #hasSentAll = false;

  constructor(link: HistoryLink, positions: GroupPositions) {
    this.#link = link;
    for (const group of positions.all) this.#unsent.set(group.name, group);
    this.#subscription = positions.subscribe((group) => {
      this.#unsent.set(group.name, group);
      this.send();
    });
  }

  /** Sends as much as the link has room for. */
  send(): void {
    for (const [name, { offsets: runs, usedAtMs }] of this.#unsent) {
      if (this.#link.full || this.#link.closed) return;
      this.#unsent.delete(name);
      const all = runs.map(({ producer, incarnation, sequence }) => ({
        producer: encodeId(producer),
        incarnation: decodeHex(incarnation),
        sequence,
      }));
      for (let at = 0; at < all.length; at += offsetsPerMessage) {
        const offsets = all.slice(at, at + offsetsPerMessage);
        this.#link.send({ kind: "group", name, usedAtMs, offsets });
      }
    }
    if (this.#hasSentAll) return;
    this.#hasSentAll = true;
    this.#link.send({ kind: "end" });
  }

  close(): void {
    this.#subscription[Symbol.dispose]();
  }
}

/** Options of a {@link PositionsFollower}. */
export interface PositionsFollowerInit {
  readonly environment: HistoryEnvironment;
  readonly definition: StreamIdentity;
  readonly keeper: PeerId;
  readonly onPosition: PositionsListener;
}

/** Receives the positions of consumer groups from another keeper, and reconnects until it is closed. */
export class PositionsFollower {
  /** Resolves when the keeper has sent all its positions for the first time, or the first attempt has failed. */
  readonly answered: Promise<void>;
  readonly #init: PositionsFollowerInit;
  readonly #answer: () => void;
  readonly #supervisor: LinkSupervisor<HistoryMessage>;

  constructor(init: PositionsFollowerInit) {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.answered = promise;
    this.#answer = resolve;
    this.#init = init;
    this.#supervisor = new LinkSupervisor(init.environment.context, {
      protocol: HistoryProtocol,
      peer: init.keeper,
      backoff: fetchBackoff,
      opened: (link) => this.#follow(link),
      unreachable: () => this.#answer(),
    });
    this.#supervisor.dial();
  }

  close(): void {
    this.#supervisor.close();
    this.#answer();
  }

  #follow(link: HistoryLink): void {
    const { definition, environment } = this.#init;
    link.listen({
      message: (message) => this.#take(message) || link.close("protocol-violation"),
      closed: () => {
        this.#answer();
        this.#supervisor.lost(link);
      },
    });
    if (link.closed) return;
    link.send({
      kind: "open",
      stream: encodeId(definition.id),
      codec: definition.codec.id,
      version: definition.version,
      alsoReads: isDefinition(definition) ? [...definition.previous.keys()] : [],
      window: fetchWindowBytes,
      entry: environment.discovery.signedEntry,
    });
    link.send({ kind: "follow-groups" });
  }

  /** Handles a message. Returns false if it is not a valid answer. */
  #take(message: HistoryMessage): boolean {
    if (message.kind === "end") {
      this.#supervisor.answered();
      this.#answer();
      return true;
    }
    if (message.kind !== "group") return false;
    const offsets = message.offsets.map(({ producer, incarnation, sequence }) => ({
      producer: decodeId<PeerId>(producer),
      incarnation: encodeHex(incarnation),
      sequence,
    }));
    const { name, usedAtMs } = message;
    this.#init.onPosition({ name, usedAtMs, offsets });
    return true;
  }
}
