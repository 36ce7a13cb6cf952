import type { PeerInfo, PeerRule } from "@mosaik/discovery";
import {
  decodeHex,
  decodeId,
  encodeHex,
  encodeId,
  type Logger,
  OncePerTurn,
  type PeerId,
  type StreamId,
} from "@mosaik/primitives";
import type { StreamIdentity } from "@mosaik/streams";
import {
  agreedVersion,
  type Holds,
  isDefinition,
  judge,
  type NamedKeeper,
  StreamRights,
  type Translation,
  translateFrames,
  translationOf,
} from "@mosaik/streams/advanced";
import type { LinkListener } from "@mosaik/transport";
import {
  frameHeaderBytes,
  frameKinds,
  SendCredit,
  writeFrameHeader,
} from "@mosaik/transport/advanced";
import { blockBytesMax, fetchBytesMax, fetchesMax, type HistoryEnvironment } from "../config.ts";
import type { GroupPositions } from "../consumer-groups/group-positions.ts";
import { PositionsSender } from "../consumer-groups/positions-link.ts";
import { type Frames, firstOf, withinCredit, withoutFirst } from "../frames.ts";
import type { Offset } from "../position.ts";
import { ReaderAcceptor } from "../reader-acceptor.ts";
import {
  type HistoryLink,
  type HistoryMessage,
  HistoryProtocol,
  type OpenReplay,
  runsPerMessage,
} from "../wire.ts";
import type { RetainedRun } from "./retained-blocks.ts";
import type { StoredHistory } from "./stored-history.ts";

/**
 * Creates the initial state for a consumer. It returns the encoded items, and the offset before
 * which they replace all items.
 */
export type EncodedInitialState = (consumer: PeerId) => {
  readonly place: Offset;
  readonly items: Iterator<Uint8Array>;
};

/** Sources for the readers of a stream. Both may start and stop at any time. */
interface ServedStream {
  readonly definition: StreamIdentity;
  /** The earlier versions that its items can have, and the conversion to them. */
  readonly earlier: readonly number[];
  readonly translation: Translation | undefined;
  history: StoredHistory | undefined;
  positions: GroupPositions | undefined;
  /** Returns the keepers of which the history knows. */
  keepers: (() => NamedKeeper[]) | undefined;
  initialState: EncodedInitialState | undefined;
  /** The rights on each source, while it is served. */
  historyRights: StreamRights | undefined;
  initialStateRights: StreamRights | undefined;
  readonly links: Map<HistoryLink, ReaderAccess>;
}

/** What a reader can ask for. Each needs other rights. */
const sources = ["history", "positions", "initial-state"] as const;
type Source = (typeof sources)[number];

/** What is known of the reader at the other end of a link. */
interface ReaderAccess {
  /** Its last known catalog entry. `undefined` for a reader on this node, which may read everything. */
  info: PeerInfo | undefined;
  /** The sources that it has asked for. */
  readonly used: Set<Source>;
}

/** True if a peer may read a source. `undefined` if the source is not served. */
function mayRead(stream: ServedStream, source: Source, holds: Holds): boolean | undefined {
  const { historyRights: rights, initialStateRights } = stream;
  switch (source) {
    case "history":
      return rights?.mayCopy(holds);
    case "positions":
      return rights?.mayCopy(holds) && holds(rights.retain);
    case "initial-state":
      return initialStateRights?.mayConsume(holds);
  }
}

/** Something that is announced and served until it is disposed of. */
export interface Serving extends Disposable {
  /** Removes it from the catalog. Nodes that ask for it anyway are still served. */
  stopAnnouncing(): void;
}

/** The server for readers of this node's histories and initial states. */
export class HistoryServer {
  readonly #environment: HistoryEnvironment;
  readonly #streams = new Map<StreamId, ServedStream>();
  readonly #protocol: Disposable;
  readonly #listeners: readonly Disposable[];
  /** One review for all catalog changes in a turn of the event loop. */
  readonly #nextReview: OncePerTurn;

  constructor(environment: HistoryEnvironment) {
    this.#nextReview = new OncePerTurn(environment.context.clock, () => this.#review());
    this.#environment = environment;
    const acceptor = new ReaderAcceptor<HistoryMessage, HistoryLink>(
      environment.context.clock,
      (link, message, opened) => this.#admit(link, message, opened),
    );
    this.#protocol = environment.context.serve(HistoryProtocol, (link) => acceptor.accept(link));
    this.#listeners = [
      environment.discovery.catalog.subscribe(() => this.#nextReview.schedule()),
      environment.context.gate.onReview(() => this.#review()),
    ];
  }

  /** True if this node provides the initial state of a stream. */
  hasInitialState(stream: StreamId): boolean {
    return this.#streams.get(stream)?.initialState !== undefined;
  }

  /** Announces and serves a history until the result is disposed of. */
  serveHistory(
    definition: StreamIdentity,
    history: StoredHistory,
    positions: GroupPositions,
    keepers: () => NamedKeeper[],
    given: PeerRule | undefined,
  ): Serving {
    const stream = this.#stream(definition);
    stream.history = history;
    stream.positions = positions;
    stream.keepers = keepers;
    stream.historyRights = this.#rightsOn(definition, given);
    return this.#offer("stream.history", definition, () => {
      stream.history = undefined;
      stream.positions = undefined;
      stream.keepers = undefined;
      stream.historyRights = undefined;
    });
  }

  /** Announces and serves the initial state of a stream until the result is disposed of. */
  serveInitialState(
    definition: StreamIdentity,
    initialState: EncodedInitialState,
    given: PeerRule | undefined,
  ): Disposable {
    const stream = this.#stream(definition);
    stream.initialState = initialState;
    stream.initialStateRights = this.#rightsOn(definition, given);
    return this.#offer("stream.initial-state", definition, () => {
      stream.initialState = undefined;
      stream.initialStateRights = undefined;
    });
  }

  close(): void {
    this.#protocol[Symbol.dispose]();
    for (const listener of this.#listeners) listener[Symbol.dispose]();
    for (const { links } of this.#streams.values()) {
      for (const link of [...links.keys()]) link.close("going-away");
    }
  }

  /**
   * Disconnects the readers that have lost the right to every source, or to a source that they use.
   */
  #review(): void {
    for (const stream of this.#streams.values()) {
      for (const [link, access] of [...stream.links]) {
        if (access.info === undefined) continue;
        access.info = this.#environment.discovery.info(link.peer) ?? access.info;
        const holds = this.#stillHolds(access.info);
        const isAllowed =
          sources.some((source) => mayRead(stream, source, holds)) &&
          [...access.used].every((source) => mayRead(stream, source, holds) !== false);
        if (!isAllowed) link.close("not-allowed");
      }
    }
  }

  #stillHolds(info: PeerInfo): Holds {
    return (right) => this.#environment.context.gate.stillAllows(info, right);
  }

  #rightsOn(definition: StreamIdentity, given: PeerRule | undefined): StreamRights {
    return new StreamRights(
      definition,
      this.#environment.context.log.child(definition.name),
      given,
    );
  }

  #stream(definition: StreamIdentity): ServedStream {
    const known = this.#streams.get(definition.id);
    if (known !== undefined) return known;
    const log = this.#environment.context.log.child(definition.name);
    const isWhole = isDefinition(definition);
    const stream = {
      definition,
      earlier: isWhole ? [...definition.previous.keys()] : [],
      translation: isWhole ? translationOf(definition, () => log) : undefined,
      history: undefined,
      positions: undefined,
      keepers: undefined,
      initialState: undefined,
      historyRights: undefined,
      initialStateRights: undefined,
      links: new Map<HistoryLink, ReaderAccess>(),
    };
    this.#streams.set(definition.id, stream);
    return stream;
  }

  #offer(kind: string, { id }: StreamIdentity, withdraw: () => void): Serving {
    let offer: Disposable | undefined = this.#environment.discovery.offer(kind, id);
    let isOver = false;
    const stopAnnouncing = (): void => {
      offer?.[Symbol.dispose]();
      offer = undefined;
    };
    return {
      stopAnnouncing,
      [Symbol.dispose]: () => {
        if (isOver) return;
        isOver = true;
        stopAnnouncing();
        withdraw();
        const stream = this.#streams.get(id);
        if (stream === undefined) return;
        if (stream.history !== undefined || stream.initialState !== undefined) return;
        this.#streams.delete(id);
        for (const link of [...stream.links.keys()]) link.close("going-away");
      },
    };
  }

  /** Accepts or refuses a reader, once the rules have decided about it. */
  #admit(link: HistoryLink, request: OpenReplay, opened: (reader: ServedReader) => void): void {
    if (link.closed) return;
    const { discovery, context } = this.#environment;
    const stream = this.#streams.get(decodeId<StreamId>(request.stream));
    if (stream === undefined) return link.close("not-found");
    const { definition, earlier } = stream;
    const version = agreedVersion({ version: definition.version, writes: earlier }, request);
    if (definition.codec.id !== request.codec || version === undefined)
      return link.close("incompatible");

    const access: ReaderAccess = { info: undefined, used: new Set() };
    if (link.peer !== context.peer) {
      discovery.addEntry(request.entry); // an outdated entry changes nothing
      access.info = discovery.info(link.peer);
      if (access.info === undefined) return link.close("not-allowed");
      // All sources are judged now, so that no later request meets a rule that has not answered yet.
      const readable = judge(context.gate, access.info, (holds) =>
        sources.filter((source) => mayRead(stream, source, holds)),
      );
      if (readable instanceof Promise)
        return void readable.then(() => this.#admit(link, request, opened));
      if (readable.length === 0) return link.close("not-allowed");
    }
    stream.links.set(link, access);
    const use = (source: Source): boolean => {
      access.used.add(source);
      const isRefused =
        access.info && mayRead(stream, source, this.#stillHolds(access.info)) === false;
      if (isRefused) link.close("not-allowed");
      return !isRefused;
    };
    const reader = new ServedReader({
      link,
      stream,
      request,
      now: () => context.clock.now(),
      log: context.log,
      use,
      onClosed: () => stream.links.delete(link),
    });
    opened(reader);
  }
}

type FetchRequest = HistoryMessage & { readonly kind: "fetch" | "fetch-initial-state" };

/**
 * The connection to one reader: replies to its requests in order, one at a time, within its credit and the
 * link's buffer.
 */
class ServedReader implements LinkListener<HistoryMessage> {
  readonly #link: HistoryLink;
  readonly #stream: ServedStream;
  readonly #request: OpenReplay;
  readonly #credit: SendCredit;
  readonly #now: () => number;
  readonly #log: Logger;
  readonly #use: (source: Source) => boolean;
  readonly #onClosed: () => void;
  readonly #requests: FetchRequest[] = [];
  /** `list` requests by their times. They are answered before all others. */
  readonly #lists: (number | undefined)[] = [];
  #response: ChunkedResponse | undefined;
  #waiting: { batch: Frames; readonly atMs: number } | undefined;
  #isReading = false;
  /** Set if the reader is another keeper that follows the positions of consumer groups. */
  #positions: PositionsSender | undefined;

  constructor(init: {
    readonly link: HistoryLink;
    readonly stream: ServedStream;
    readonly request: OpenReplay;
    readonly now: () => number;
    readonly log: Logger;
    /** Returns true if the reader may read a source. Otherwise it closes the link. */
    readonly use: (source: Source) => boolean;
    readonly onClosed: () => void;
  }) {
    this.#link = init.link;
    this.#stream = init.stream;
    this.#request = init.request;
    this.#credit = new SendCredit(init.request.window);
    this.#now = init.now;
    this.#log = init.log;
    this.#use = init.use;
    this.#onClosed = init.onClosed;
  }

  message(message: HistoryMessage): void {
    switch (message.kind) {
      case "list":
        if (!this.#use("history")) return;
        if (this.#lists.push(message.since) > fetchesMax) {
          return this.#link.close("protocol-violation");
        }
        return this.#pump();
      case "fetch":
      case "fetch-initial-state":
        if (this.#requests.length >= fetchesMax) return this.#link.close("protocol-violation");
        this.#requests.push(message);
        return this.#pump();
      case "follow-groups":
        if (!this.#use("positions")) return;
        if (this.#positions !== undefined) return this.#link.close("protocol-violation");
        if (this.#stream.positions === undefined) return this.#link.close("not-found");
        this.#positions = new PositionsSender(this.#link, this.#stream.positions);
        return this.#positions.send();
      case "credit":
        if (!this.#credit.restore(message.bytes)) return this.#link.close("protocol-violation");
        return this.#pump();
      default:
        return this.#link.close("protocol-violation");
    }
  }

  drained(): void {
    this.#positions?.send();
    this.#pump();
  }

  closed(): void {
    this.#positions?.close();
    this.#requests.length = 0;
    this.#lists.length = 0;
    this.#response = undefined;
    this.#waiting = undefined;
    this.#onClosed();
  }

  /** Sends as much as possible now. */
  #pump(): void {
    while (this.#lists.length > 0 && !this.#link.closed && !this.#link.full) {
      this.#sendHoldings(this.#stream.history?.runs(this.#lists.shift()) ?? []);
    }
    while (!this.#isReading && !this.#link.closed && !this.#link.full) {
      if (this.#waiting !== undefined) {
        if (!this.#sendWaiting(this.#waiting)) return;
        continue;
      }
      const response = this.#response ?? this.#nextResponse();
      if (response === undefined) return;
      this.#response = response;
      const chunk = this.#guard(() => response.next());
      if (chunk === undefined) return;
      if (chunk instanceof Promise) this.#await(chunk);
      else this.#take(chunk);
    }
  }

  #sendHoldings(all: readonly RetainedRun[]): void {
    for (let at = 0; at === 0 || at < all.length; at += runsPerMessage) {
      const runs = all.slice(at, at + runsPerMessage).map((run) => ({
        ...run,
        producer: encodeId(run.producer),
        incarnation: decodeHex(run.incarnation),
      }));
      const more = at + runsPerMessage < all.length;
      const keepers = more ? [] : (this.#stream.keepers?.() ?? []);
      this.#link.send({ kind: "holdings", runs, more, ...(keepers.length > 0 && { keepers }) });
    }
  }

  /** Waits for a chunk from the storage, then goes on. */
  #await(chunk: Promise<ReplayChunk>): void {
    this.#isReading = true;
    const resume = (act: () => void): void => {
      this.#isReading = false;
      if (this.#link.closed) return;
      act();
      this.#pump();
    };
    chunk.then(
      (read) => resume(() => this.#take(read)),
      (error: unknown) => resume(() => this.#fail(error)),
    );
  }

  #take(chunk: ReplayChunk): void {
    if (chunk.kind === "items") {
      this.#waiting = { batch: chunk.batch, atMs: chunk.atMs };
      return;
    }
    this.#response = undefined;
    this.#link.send(chunk.message);
  }

  /** Sends waiting items that the credit allows; `false` if it allows none. */
  #sendWaiting(waiting: { batch: Frames; readonly atMs: number }): boolean {
    const part = withinCredit(waiting.batch, this.#credit);
    if (part === undefined) return false;
    this.#credit.spend(part.cost);
    const { items, version } = part;
    const other = version === this.#request.version ? {} : { version };
    this.#link.send({ kind: "block", items, at: waiting.atMs, ...other });
    this.#link.sendData(part.frames);
    waiting.batch = withoutFirst(waiting.batch, part.items);
    if (waiting.batch.items === 0) this.#waiting = undefined;
    return true;
  }

  #nextResponse(): ChunkedResponse | undefined {
    const request = this.#requests.shift();
    if (request === undefined) return undefined;
    const { history, initialState } = this.#stream;
    // Rights are checked now and not on arrival: the source may have been started, with its rules, in between.
    if (!this.#use(request.kind === "fetch" ? "history" : "initial-state")) return undefined;
    if (request.kind === "fetch" && history !== undefined) {
      const convert = (batch: Frames): Frames | undefined =>
        convertFrames(this.#stream, this.#request, batch);
      return new HistoryResponse(history, decodeId<PeerId>(request.producer), request, convert);
    }
    if (request.kind === "fetch-initial-state" && initialState !== undefined) {
      return this.#guard(() => this.#initialState(initialState));
    }
    this.#link.close("not-found");
    return undefined;
  }

  #initialState(initialState: EncodedInitialState): ChunkedResponse {
    const { place, items } = initialState(this.#link.peer);
    const incarnation = decodeHex(place.incarnation);
    this.#link.send({ kind: "initial-state", incarnation, sequence: place.sequence });
    return new InitialStateResponse(items, this.#now, (batch) => {
      const converted = convertFrames(this.#stream, this.#request, batch);
      if (converted !== undefined) return converted;
      throw new RangeError("the reader knows no version in which the initial state can be sent");
    });
  }

  /** Runs code that may call the application. Disconnects the reader if it throws. */
  #guard<Value>(act: () => Value): Value | undefined {
    try {
      return act();
    } catch (error) {
      this.#fail(error);
      return undefined;
    }
  }

  #fail(error: unknown): void {
    const data = { reader: this.#link.peer, error };
    this.#log.error("cannot answer a reader of history; it is disconnected", data);
    this.#link.close("internal");
  }
}

/**
 * Converts items to the latest version that a reader knows. Returns `undefined` if the reader knows
 * no version that they can be converted to.
 */
function convertFrames(
  { definition, translation }: ServedStream,
  request: OpenReplay,
  batch: Frames,
): Frames | undefined {
  const { version = definition.version } = batch;
  const writes = version === definition.version ? (translation?.versions ?? []) : [];
  const agreed = agreedVersion({ version, writes }, request);
  if (agreed === undefined) return undefined;
  if (agreed === version || translation === undefined) return { ...batch, version };
  return {
    frames: translateFrames(translation, batch.frames, agreed),
    items: batch.items,
    version: agreed,
  };
}

/** The next part of a response: items, or the message that ends it. */
type ReplayChunk =
  | { readonly kind: "items"; readonly batch: Frames; readonly atMs: number }
  | { readonly kind: "end"; readonly message: HistoryMessage };

/** A response in chunks; `next` returns a promise if the storage has to be read. */
interface ChunkedResponse {
  next(): ReplayChunk | Promise<ReplayChunk>;
}

const end: ReplayChunk = { kind: "end", message: { kind: "end" } };

/** The retained items of a run of a producer. */
class HistoryResponse implements ChunkedResponse {
  readonly #history: StoredHistory;
  readonly #producer: PeerId;
  readonly #incarnation: string;
  readonly #to: number;
  readonly #convert: (batch: Frames) => Frames | undefined;
  #at: number;
  #bytes = 0;

  constructor(
    history: StoredHistory,
    producer: PeerId,
    { incarnation, from, to }: HistoryMessage & { kind: "fetch" },
    convert: (batch: Frames) => Frames | undefined,
  ) {
    this.#convert = convert;
    this.#history = history;
    this.#producer = producer;
    this.#incarnation = encodeHex(incarnation);
    this.#at = from;
    this.#to = to;
  }

  next(): ReplayChunk | Promise<ReplayChunk> {
    if (this.#at >= this.#to || this.#bytes >= fetchBytesMax) return end;
    const offset = { incarnation: this.#incarnation, sequence: this.#at };
    const found = this.#history.blocks.find(this.#producer, offset);
    if (found.kind === "end") return end;
    if (found.kind === "gap") {
      return { kind: "end", message: { kind: "gap", to: Math.min(found.until, this.#to) } };
    }
    const { items, sequence, toMs, version } = found.block;
    const frames = this.#history.read(found.block);
    if (frames instanceof Uint8Array) {
      return this.#chunk({ frames, items, version }, sequence, toMs);
    }
    return frames.then((read) =>
      read === undefined
        ? this.next()
        : this.#chunk({ frames: read, items, version }, sequence, toMs),
    );
  }

  #chunk(block: Frames, sequence: number, atMs: number): ReplayChunk {
    const rest = withoutFirst(block, this.#at - sequence);
    const batch = this.#convert(firstOf(rest, this.#to - this.#at, Number.POSITIVE_INFINITY));
    if (batch === undefined) {
      const end = sequence + block.items; // the reader knows no version of these items
      return { kind: "end", message: { kind: "gap", to: Math.min(end, this.#to) } };
    }
    this.#at += batch.items;
    this.#bytes += batch.frames.byteLength;
    return { kind: "items", batch, atMs };
  }
}

/** The initial state of a stream. Its items are encoded when they are needed. */
class InitialStateResponse implements ChunkedResponse {
  readonly #items: Iterator<Uint8Array>;
  readonly #now: () => number;
  readonly #convert: (batch: Frames) => Frames;

  constructor(items: Iterator<Uint8Array>, now: () => number, convert: (batch: Frames) => Frames) {
    this.#items = items;
    this.#now = now;
    this.#convert = convert;
  }

  next(): ReplayChunk {
    const items: Uint8Array[] = [];
    let bytes = 0;
    while (bytes < blockBytesMax) {
      const { done, value } = this.#items.next();
      if (done === true) break;
      items.push(value);
      bytes += frameHeaderBytes + value.byteLength;
    }
    if (items.length === 0) return end;
    return { kind: "items", batch: this.#convert(framed(items, bytes)), atMs: this.#now() };
  }
}

function framed(items: readonly Uint8Array[], bytes: number): Frames {
  const frames = new Uint8Array(bytes);
  let at = 0;
  for (const item of items) {
    writeFrameHeader(frames, at, frameKinds.data, item.byteLength);
    frames.set(item, at + frameHeaderBytes);
    at += frameHeaderBytes + item.byteLength;
  }
  return { frames, items: items.length };
}
