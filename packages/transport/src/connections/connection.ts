import {
  type Clock,
  InvariantError,
  isMosaikError,
  type Logger,
  type MeterRegistry,
  MosaikError,
  type NetworkId,
  type PeerId,
  type Random,
  type Timer,
} from "@mosaik/primitives";
import { onAbort, TokenBucket } from "@mosaik/primitives/internal";
import type { NodeGate } from "../access/gate.ts";
import type { TicketClock } from "../access/ticket-clock.ts";
import {
  type ConnectionTuning,
  channelReleaseMs,
  congestionLimits,
  linkCloseTimeoutMs,
  revocationsAtOnce,
  roundTripsPerReport,
  ticketChanges,
  undecidedMessagesMax,
  waitingChannelsMax,
} from "../config.ts";
import type { Diagnostics } from "../diagnostics/diagnostics.ts";
import type { ProblemReporter } from "../diagnostics/problem.ts";
import { FramedLink } from "../link.ts";
import { type LinkOwner, type MigratableLink, migrateLink } from "../link-migration.ts";
import type { PeerNames } from "../peer-names.ts";
import { ChannelsExhausted } from "../problems.ts";
import {
  type CloseReason,
  closeReason,
  type Link,
  type Protocol,
  type ReasonTable,
} from "../protocol.ts";
import type { ConnectionInfo } from "../service.ts";
import { type Channel, type Connection, pathOf } from "../transport.ts";
import { type ControlMessage, ControlProtocol } from "./control-protocol.ts";
import {
  type CoordinateEstimator,
  decodeCoordinate,
  encodeCoordinate,
  hasMoved,
  type NetworkCoordinate,
} from "./coordinates.ts";
import { Handshake, type HandshakeInit, type HandshakeStep } from "./handshake.ts";
import { Liveness } from "./liveness.ts";
import { PeerClock, RoundTrip } from "./round-trip.ts";
import { SendScheduler } from "./send-scheduler.ts";
import { Traffic } from "./traffic.ts";

type ControlLink = FramedLink<ControlMessage, typeof ControlProtocol.reasons>;
type Ping = Extract<ControlMessage, { kind: "ping" }>;
type Pong = Extract<ControlMessage, { kind: "pong" }>;

/**
 * A connection with the handshake that admits its peer, the pings that detect its loss, and its links.
 *
 * A silent peer may be gone or only blocked, and pings cannot tell which. So a connection that times out is
 * *retired* if some links want to wait longer: for everything else it is lost, at both ends, and new links use a
 * new connection. It closes after the last of those links, and is never admitted again.
 */
export class ManagedConnection implements LinkOwner {
  readonly connection: Connection;
  /** True for a connection through a relay. */
  readonly isRelayed: boolean;
  readonly #admission = Promise.withResolvers<void>();
  /** Resolves when the peer is admitted, rejects when it is refused or the connection ends before. */
  readonly admitted: Promise<void> = this.#admission.promise;
  readonly #environment: ConnectionEnvironment;
  readonly #roundTrip = new RoundTrip();
  readonly #peerClock: PeerClock;
  #peerDialsOnly = false;
  /** The network coordinates that the two ends last told each other. */
  #toldCoordinate: NetworkCoordinate | undefined;
  #peerCoordinate: NetworkCoordinate | undefined;
  /** What the dialler has measured. Its next ping tells the acceptor, which then needs no pings of its own. */
  #previousPing: Ping["previous"];
  #pongSentAt: number | undefined;
  #roundTrips = 0;
  readonly #handshake: Handshake;
  readonly #deadline: Timer;
  readonly #links = new Set<MigratableLink>();
  /** Links that this node is about to open, each with the means to give up. */
  readonly #opening = new Set<AbortController>();
  /** True from when a channel is refused for lack of room, until there is a sign of room. */
  #isFull = false;
  /** When a link last ended, in milliseconds of the monotonic clock. */
  #freedAt = Number.NEGATIVE_INFINITY;
  #problems: ProblemReporter | undefined;
  readonly #traffic = new Traffic();
  readonly #scheduler: SendScheduler;
  readonly #since: number;
  #sentAt: number;
  #control: ControlLink | undefined;
  #liveness: Liveness | undefined;
  #isResponsive = true;
  #heardAt = 0;
  #transferredAt = Number.NEGATIVE_INFINITY;
  #congestedAt = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;
  #lingering: Timer | undefined;
  /** Links for which a channel of a direct connection is being opened. */
  readonly #migrating = new Set<MigratableLink>();
  #emptySince: number;
  #state: "handshaking" | "admitted" | "retired" | "over" = "handshaking";
  #waiting: Channel[] = [];
  readonly #ticketChanges: TokenBucket;
  /** The tickets of this node as the peer knows them. */
  #shownTickets: readonly string[] | undefined;
  /** Messages that came while a rule decides about the peer. */
  #undecided: ControlMessage[] | undefined;
  /** Called with the answers to revocations, in their order. */
  readonly #confirmations: ((count: number) => void)[] = [];

  constructor(connection: Connection, environment: ConnectionEnvironment, admitWithinMs: number) {
    this.connection = connection;
    this.isRelayed = pathOf(connection.address) === "relay";
    this.#environment = environment;
    const { clock, random } = environment;
    this.#sentAt = clock.monotonic();
    this.#emptySince = this.#sentAt;
    this.#since = clock.now();
    this.#ticketChanges = new TokenBucket({ ...ticketChanges, nowMs: this.#sentAt });
    this.#peerClock = new PeerClock(clock);
    this.#scheduler = new SendScheduler(clock, {
      mark: () => this.#signal("mark"),
      received: (bytes) => this.#receivedBytes(bytes),
    });
    this.#handshake = new Handshake({
      role: connection.direction === "outbound" ? "dialler" : "acceptor",
      network: environment.network,
      local: environment.local,
      remote: connection.peer,
      nonce: random.bytes(32),
      keys: environment.keys,
      isTool: environment.names.isTool(environment.local),
      dialsOnly: environment.dialsOnly,
      tickets: () => {
        this.#shownTickets = environment.tickets();
        return this.#shownTickets;
      },
    });
    this.admitted.catch(() => {}); // an inbound connection has no caller that handles it
    this.#deadline = clock.after(admitWithinMs, () => {
      if (this.#state === "handshaking") this.#end("timeout", "the handshake took too long");
    });
    connection.onClose(() => this.#over(closeReason("lost", {}, "transport")));
    if (connection.direction === "outbound") this.#openControl();
  }

  /** True while links can be opened on it. */
  get isAdmitted(): boolean {
    return this.#state === "admitted";
  }

  deliveringUntil(sentAt: number): number {
    // A ping and a pong in the backlog each suspend the signs of life for an interval.
    const congestedUntil = this.#congestedAt + 2 * this.#environment.options.pingIntervalMs;
    if (!this.#scheduler.window.isInFlight(sentAt)) return congestedUntil;
    return Math.max(congestedUntil, this.#heardAt);
  }

  get rttMs(): number {
    return this.#roundTrip.ms;
  }

  get minRttMs(): number {
    return this.#roundTrip.shortestMs;
  }

  /**
   * How long no link or relayed connection has used this connection, in milliseconds. It is 0 while
   * in use.
   */
  get unusedMs(): number {
    const isUsed = this.#links.size + this.#opening.size > 0 || this.connection.inUse === true;
    if (isUsed) return 0;
    return this.#environment.clock.monotonic() - this.#emptySince;
  }

  /** True if it is in use, but only by links that the peer can do without. */
  get isExpendable(): boolean {
    if (this.#links.size === 0 || this.#opening.size > 0 || this.connection.inUse) return false;
    return [...this.#links].every((link) => link.isExpendable);
  }

  /** The state of the connection, for services and diagnostics. */
  get info(): ConnectionInfo {
    const { peer, direction, address, isFromHere = false } = this.connection;
    const roundTrip = this.#roundTrip;
    const peerClock = this.#peerDialsOnly ? undefined : this.#peerClock;
    const silentMs = (): number => this.#environment.clock.monotonic() - this.#heardAt;
    const transferredAt = (): number => this.#transferredAt;
    return {
      peer,
      direction,
      address,
      isFromHere,
      since: new Date(this.#since),
      isResponsive: this.#isResponsive,
      get silentMs() {
        return silentMs();
      },
      get transferredAt() {
        return transferredAt();
      },
      get rttMs() {
        return roundTrip.ms;
      },
      get clockAheadMs() {
        return peerClock?.aheadMs;
      },
      get clockWitnesses() {
        return peerClock?.witnesses ?? 0;
      },
    };
  }

  /** The traffic of its links, by protocol. */
  get traffic(): ReturnType<Traffic["describe"]> {
    return this.#traffic.describe();
  }

  /** Accepts a channel of the other end. All but the control channel wait for the admission. */
  accept(channel: Channel): void {
    if (this.#state === "over" || this.#state === "retired") return channel.abort();
    if (ControlProtocol.ids.includes(channel.protocol)) {
      if (this.#control !== undefined || this.connection.direction === "outbound") channel.abort();
      else this.#useControl(this.#link(ControlProtocol, channel, "inbound"));
    } else if (this.#state === "admitted") this.#environment.serve(this, channel);
    else if (this.#waiting.length < waitingChannelsMax) {
      this.#waiting.push(channel);
    } else channel.abort();
  }

  /**
   * Opens a link with the newest version that the other end speaks. @throws the errors of
   * `Connection.open`.
   */
  async open<Value, Reasons extends ReasonTable>(
    protocol: Protocol<Value, Reasons>,
    signal: AbortSignal,
  ): Promise<Link<Value, Reasons>> {
    const opening = new AbortController();
    const listening = onAbort(signal, (reason) => opening.abort(reason));
    this.#opening.add(opening);
    const wasFull = this.#isFull;
    try {
      const channel = await openNewest(this.connection, protocol, opening.signal);
      // A channel that was requested before the refusal says nothing about the room that is left.
      if (wasFull) this.#isFull = false;
      return this.link(protocol, channel, "outbound");
    } catch (error) {
      // A link that has just ended keeps its channel until the peer has closed it too.
      const isFreeing = this.#environment.clock.monotonic() < this.#freedAt + channelReleaseMs;
      if (isMosaikError(error, "OVERLOADED") && !isFreeing) this.#isFull = true;
      throw error;
    } finally {
      this.#opening.delete(opening);
      listening[Symbol.dispose]();
    }
  }

  /** Creates the link of a channel of this connection. */
  link<Value, Reasons extends ReasonTable>(
    protocol: Protocol<Value, Reasons>,
    channel: Channel,
    direction: "inbound" | "outbound",
  ): Link<Value, Reasons> {
    const link = this.#link(protocol, this.schedule(channel), direction);
    this.#links.add(link);
    this.migrateLinks();
    return link;
  }

  schedule(channel: Channel): Channel {
    return this.#scheduler.schedule(channel);
  }

  joined(link: MigratableLink): void {
    this.#links.add(link);
    this.#traffic.opened(link);
  }

  left(link: MigratableLink): void {
    this.#traffic.closed(link);
    if (!this.#links.delete(link)) return;
    this.#isFull = false;
    this.#freedAt = this.#environment.clock.monotonic();
    this.#emptySince = this.#freedAt;
    if (this.#lingering !== undefined && this.#links.size === 0) this.#stopLingering();
  }

  awaitMigration(token: Uint8Array, take: (channel?: Channel, home?: LinkOwner) => void): void {
    this.#environment.awaitMigration(this.connection.peer, token, take);
  }

  /**
   * Moves the links that this node opened through a relay to a direct connection to the same peer,
   * if there is one. Links that cannot be moved are tried again at the next ping.
   */
  migrateLinks(): void {
    const direct = this.isRelayed ? this.#environment.direct(this.connection.peer) : undefined;
    if (direct === undefined) return;
    for (const link of this.#links) {
      if (link.direction === "inbound" || this.#migrating.has(link)) continue;
      this.#migrating.add(link);
      const migration = migrateLink(link, direct.connection, direct, this.#environment);
      void migration.finally(() => this.#migrating.delete(link));
    }
  }

  /** Sends everything that waits and the reason, then closes the connection. */
  async close(reason: "going-away" | "idle"): Promise<void> {
    if (this.#state === "over") return;
    for (const link of [...this.#links]) link.close(reason);
    this.#control?.close(reason);
    this.#over(closeReason(reason, {}, "local"));
    await this.connection.close();
  }

  /**
   * Closes this connection because the peer is shutting down and has closed another of its
   * connections.
   */
  follow(reason: CloseReason): void {
    this.#over(reason, () => this.#linger());
  }

  /** Shows the peer the tickets of this node, if they have changed. */
  showTickets(): void {
    const tickets = this.#environment.tickets();
    if (tickets === this.#shownTickets || !(this.isAdmitted || this.#state === "retired")) return;
    this.#shownTickets = tickets;
    this.#control?.send({ kind: "tickets", tickets });
  }

  /**
   * Passes revocations on. Resolves with how many of them the peer enforces, or with 0 if the
   * connection ends before it answers.
   */
  async revoke(revocations: readonly Uint8Array[]): Promise<number> {
    let count = 0;
    for (let at = 0; at < revocations.length; at += revocationsAtOnce) {
      if (!this.isAdmitted) break;
      const some = revocations.slice(at, at + revocationsAtOnce);
      this.#control?.send({ kind: "revocations", revocations: some });
      count += await new Promise<number>((resolve) => this.#confirmations.push(resolve));
    }
    return count;
  }

  /** Ends the connection at once, without waiting for a peer that may never answer. */
  abort(): void {
    this.#end("lost");
  }

  /** Closes the connection if its peer is no longer admitted. */
  review(): void {
    const isUnused = this.#state === "over" && this.#links.size === 0;
    if (this.#state === "handshaking" || isUnused) return;
    const { gate } = this.#environment;
    if (gate.stillAllows({ peer: this.connection.peer }, gate.admission)) return;
    this.#end("not-admitted");
    // A peer can delay the end of its connection by not reading, and its links must not deliver in the meantime.
    for (const link of [...this.#links]) link.close("not-admitted");
  }

  #link<Value, Reasons extends ReasonTable>(
    protocol: Protocol<Value, Reasons>,
    channel: Channel,
    direction: "inbound" | "outbound",
  ): FramedLink<Value, Reasons> {
    const { clock, log } = this.#environment;
    const { peer } = this.connection;
    const init = { channel, protocol, peer, direction, clock, log, home: this };
    const link = new FramedLink(init);
    this.#traffic.opened(link);
    return link;
  }

  #openControl(): void {
    openNewest(this.connection, ControlProtocol, this.#environment.signal).then(
      (channel) => {
        if (this.#state === "over") return channel.abort();
        this.#useControl(this.#link(ControlProtocol, channel, "outbound"));
        this.#take(this.#handshake.start());
      },
      (error: unknown) => {
        const reason = isMosaikError(error, "UNSUPPORTED") ? "incompatible" : "lost";
        this.#end(reason, "the control channel could not be opened");
      },
    );
  }

  #useControl(control: ControlLink): void {
    this.#control = control;
    control.listen({
      message: (message) => this.#receive(message),
      closed: (reason) => {
        if (reason.by === "remote") this.#over(reason, () => this.#linger());
        else if (reason.by === "transport") this.#end("lost");
      },
    });
  }

  #receive(message: ControlMessage): void {
    const { clock } = this.#environment;
    const now = clock.monotonic();
    this.#heardAt = now;
    this.#liveness?.heard(now);
    if (this.#undecided !== undefined) {
      if (this.#undecided.push(message) > undecidedMessagesMax) this.#end("protocol-violation");
    } else if (this.#state === "handshaking") {
      this.#roundTrip.sample(now - this.#sentAt);
      const step = this.#handshake.receive(message);
      if (step.admitted !== undefined) this.#introduced(message, now);
      this.#take(step);
    } else if (message.kind === "ping") this.#pinged(message, now);
    else if (message.kind === "pong") this.#ponged(message, now);
    else if (message.kind === "mark") this.#marked(now);
    else if (message.kind === "receipt") {
      this.#transferred(now);
      this.#scheduler.confirmed();
    } else if (message.kind === "alive") {
      this.#transferred(now);
      this.#congestedAt = now;
    } else if (message.kind === "tickets") {
      if (!this.#ticketChanges.take(now))
        return this.#end("overloaded", "too many changes of tickets");
      this.#environment.gate.show(this.connection.peer, message.tickets);
      this.review();
    } else if (message.kind === "revocations") {
      const count = this.#environment.revoked(this, message.revocations);
      this.#control?.send({ kind: "revoked", count });
    } else if (message.kind === "revoked") this.#confirmations.shift()?.(message.count);
    else if (message.kind === "retire") this.#timedOut("remote", 0);
    else this.#end("protocol-violation");
  }

  /** Reads what the peer's last message of the handshake says about its clock. */
  #introduced(message: ControlMessage, now: number): void {
    this.#peerDialsOnly = "dialsOnly" in message && message.dialsOnly === true;
    const { dialsOnly, ticketClock } = this.#environment;
    if (!dialsOnly || message.kind !== "welcome" || message.clock === undefined) return;
    this.#peerClock.sample(message.clock.now, this.#sentAt, now - this.#sentAt);
    this.#peerClock.witnesses = message.clock.witnesses;
    ticketClock.reference = this.#peerClock;
  }

  /** Handles bytes of any other link, which may be only a part of a message. */
  #receivedBytes(bytes: number): void {
    this.#heardAt = this.#environment.clock.monotonic();
    if (bytes >= congestionLimits.turnBytesMin) this.#transferred(this.#heardAt);
    if (!this.#liveness?.received(this.#heardAt)) return;
    this.#congestedAt = this.#heardAt;
    this.#signal("alive");
  }

  #transferred(now: number): void {
    this.#transferredAt = now;
    this.#setResponsive(true);
  }

  #marked(now: number): void {
    const unreadBytes = this.#control?.traffic.backlogBytes ?? 0;
    if (unreadBytes > congestionLimits.unreadBytesMax) return this.#end("overloaded");
    this.#transferred(now);
    this.#scheduler.window.peerMarked();
    this.#signal("receipt");
  }

  /** Sends a message at once, because its place among the bytes of the other links is what it means. */
  #signal(kind: "mark" | "receipt" | "alive"): void {
    this.#control?.send({ kind });
    this.#control?.flush();
  }

  #pinged({ id, previous, coordinate }: Ping, now: number): void {
    this.#liveness?.pinged(now);
    this.#setResponsive(true);
    this.#control?.send({
      kind: "pong",
      id,
      now: this.#wallMs(),
      coordinate: this.#tellCoordinate(),
    });
    if (coordinate !== undefined) this.#peerCoordinate = decodeCoordinate(coordinate);
    // The dialler measures for itself, and has no need to believe its peer.
    const isAcceptor = this.connection.direction === "inbound";
    if (isAcceptor && previous !== undefined && this.#pongSentAt !== undefined) {
      const roundTripMs = previous.roundTripMicros / 1_000;
      this.#peerClock.sample(previous.answeredAt, this.#pongSentAt, roundTripMs);
      // The limit keeps a false claim from spoiling the estimates for long.
      this.#measured(Math.min(roundTripMs, this.#environment.options.maxSilenceMs));
    }
    this.#pongSentAt = now;
  }

  #ponged({ id, now: peerWallMs, coordinate }: Pong, now: number): void {
    const roundTripMs = this.#liveness?.pong(id, now);
    this.#setResponsive(true);
    if (roundTripMs === undefined) return;
    if (coordinate !== undefined) this.#peerCoordinate = decodeCoordinate(coordinate);
    this.#peerClock.sample(peerWallMs, now - roundTripMs, roundTripMs);
    this.#measured(roundTripMs);
    if (this.connection.direction === "inbound") return;
    this.#previousPing = {
      roundTripMicros: Math.round(roundTripMs * 1_000),
      answeredAt: this.#wallMs(),
    };
  }

  #measured(roundTripMs: number): void {
    this.#roundTrip.sample(roundTripMs);
    this.#scheduler.window.pinged(roundTripMs);
    // Metrics and the coordinate cost more than the ping itself, and need not be as fresh.
    if (this.#roundTrips++ % roundTripsPerReport !== 0) return;
    this.#environment.measured(this, roundTripMs);
    // A relayed round trip does not show the distance to the peer.
    if (this.#peerCoordinate === undefined || this.isRelayed) return;
    this.#environment.coordinates.measured(this.connection.peer, roundTripMs, this.#peerCoordinate);
  }

  #wallMs(): number {
    return Math.max(0, Math.floor(this.#environment.clock.now()));
  }

  /** The coordinate of this node, if it has moved since the peer was last told. */
  #tellCoordinate(): Uint8Array | undefined {
    const { current } = this.#environment.coordinates;
    const told = this.#toldCoordinate;
    if (told !== undefined && !hasMoved(told, current, this.rttMs)) return undefined;
    this.#toldCoordinate = current;
    return encodeCoordinate(current);
  }

  #take(step: HandshakeStep): void {
    if (step.refuse !== undefined) return this.#end(step.refuse);
    if (step.admitted === undefined) return this.#reply(step);
    const { gate } = this.#environment;
    const applicant = { peer: this.connection.peer };
    gate.show(applicant.peer, step.admitted);
    if (gate.allows(applicant, gate.admission, "new")) return this.#complete(step);
    if (gate.pending(applicant, gate.admission, "new") === undefined) return this.#refuse();
    this.#undecided = [];
    void gate.decide(applicant, gate.admission, "new").then((isAllowed) => {
      if (this.#state !== "handshaking") return;
      const messages = this.#undecided ?? [];
      this.#undecided = undefined;
      if (!isAllowed) return this.#refuse();
      this.#complete(step);
      for (const message of messages) this.#receive(message);
    });
  }

  #refuse(): void {
    const { gate, ticketClock } = this.#environment;
    const { peer } = this.connection;
    this.#end("not-admitted", gate.explain({ peer }, gate.admission) ?? ticketClock.explain(peer));
  }

  #reply({ send }: HandshakeStep): void {
    this.#sentAt = this.#environment.clock.monotonic();
    if (send?.kind === "welcome" && this.#peerDialsOnly && !send.dialsOnly) {
      // The first pong would be too late, because the peer signs and judges entries right away.
      const clock = { now: this.#wallMs(), witnesses: this.#environment.clockWitnesses() };
      this.#control?.send({ ...send, clock });
    } else if (send !== undefined) this.#control?.send(send);
  }

  #complete(step: HandshakeStep): void {
    const { clock, options } = this.#environment;
    const isDialler = this.connection.direction === "outbound";
    const hasRoom = this.#environment.makeRoom(step.isTool === true);
    if (!hasRoom && !isDialler) return this.#end("overloaded");
    this.#reply(step);
    if (step.isTool) this.#environment.names.learnTool(this.connection.peer);
    this.#state = "admitted";
    this.#emptySince = clock.monotonic();
    this.#deadline.cancel();
    const scheduleAt = this.#environment.pingSchedule();
    this.#liveness = new Liveness({ now: clock.monotonic(), isDialler, scheduleAt, ...options });
    this.connection.admitted();
    this.showTickets(); // they may have changed during the handshake
    this.#environment.admitted(this);
    this.#admission.resolve();
    this.#tick(); // the first ping measures the peer's clock
    for (const channel of this.#waiting.splice(0)) this.#environment.serve(this, channel);
  }

  #tick(): void {
    if (this.#state !== "admitted" && this.#state !== "retired") return;
    const { clock, options } = this.#environment;
    const now = clock.monotonic();
    this.#scheduler.window.age();
    this.#reportChannels();
    const { ping, dead } = this.#liveness?.tick(now) ?? {};
    if (ping !== undefined) {
      const coordinate = this.#tellCoordinate();
      this.#control?.send({ kind: "ping", id: ping, previous: this.#previousPing, coordinate });
    }
    if (dead || this.#state === "retired") {
      this.#timedOut("local", dead ? (this.#liveness?.silentMs(now) ?? 0) : 0);
      if (this.#state === "retired") this.#awaitTick();
      return;
    }
    this.#setResponsive(this.#liveness?.isSilent(now, this.#roundTrip.longestMs) !== true);
    this.migrateLinks();
    if (this.connection.inUse) this.#emptySince = now;
    const isIdle = this.unusedMs >= options.idleMs;
    if (isIdle && this.connection.direction === "outbound") return void this.close("idle");
    this.#awaitTick();
  }

  /**
   * Ends all links except those that want to wait, and ends the connection after the last link.
   * `silentMs` is 0 if the peer answers.
   */
  #timedOut(by: "local" | "remote", silentMs: number): void {
    const text = "the peer did not answer pings";
    if (this.#state === "admitted") {
      // A reservation at a relay ends only with its connection, and must be replaced without delay.
      const isKept = !this.connection.inUse && [...this.#links].some((link) => link.mayOutlast);
      if (!isKept) return by === "local" ? this.#end("timeout", text) : this.#end("lost");
      this.#retire(closeReason("timeout", {}, by, text));
    }
    for (const link of [...this.#links]) link.retire(silentMs);
    if (this.#links.size > 0) return;
    // The last frames of a link may still be on their way to a peer that answers.
    if (silentMs === 0) void this.close("idle");
    else this.#end("timeout", text);
  }

  #retire(reason: CloseReason): void {
    this.#state = "retired";
    if (reason.by === "local") this.#control?.send({ kind: "retire" });
    this.connection.retired?.();
    for (const opening of this.#opening)
      opening.abort(admissionError(closeReason("lost", {}, "transport")));
    for (const confirm of this.#confirmations.splice(0)) confirm(0);
    this.#environment.retired(this, reason);
  }

  /** Runs with the pings, so that neither a short burst nor the refusals of a closing peer fill the log. */
  #reportChannels(): void {
    if (!this.#isFull || !this.isAdmitted) return this.#problems?.clear(ChannelsExhausted);
    const message =
      "the connection to a peer has no free channel, so new subscriptions and calls to that peer fail or wait: each consumer and each topic needs a channel";
    this.#problems ??= this.#environment.diagnostics.problems();
    this.#problems.set(ChannelsExhausted, { peer: this.connection.peer }, message);
  }

  #awaitTick(): void {
    const { clock } = this.#environment;
    const waitMs = (this.#liveness?.dueAt ?? 0) - clock.monotonic();
    this.#timer = clock.after(Math.max(0, waitMs), () => this.#tick());
  }

  #setResponsive(isResponsive: boolean): void {
    if (isResponsive === this.#isResponsive || this.#state !== "admitted") return;
    this.#isResponsive = isResponsive;
    this.#environment.changed();
  }

  /** Ends the connection from this end. */
  #end(reason: EndReason, text = ""): void {
    if (this.#state === "over") return;
    const closed = closeReason(reason, {}, reason === "lost" ? "transport" : "local", text);
    this.#control?.close(reason, text);
    const abort = (): void => this.connection.abort();
    // A refusal should still reach the other end, but there is no point in flushing to a dead peer.
    const flush = (): void => void this.connection.close().finally(abort);
    this.#over(closed, reason === "timeout" || reason === "lost" ? abort : flush);
  }

  /** Closes the connection once its links have received what the other end still sent. */
  #linger(): void {
    if (this.#links.size === 0) return void this.connection.close();
    const { clock } = this.#environment;
    this.#lingering = clock.after(linkCloseTimeoutMs, () => this.#stopLingering());
  }

  #stopLingering(): void {
    this.#lingering?.cancel();
    this.#lingering = undefined;
    void this.connection.close();
  }

  #over(reason: CloseReason, finish: () => void = () => {}): void {
    if (this.#state === "over") return;
    const wasAdmitted = this.#state === "admitted";
    this.#state = "over";
    this.#deadline.cancel();
    this.#timer?.cancel();
    this.#scheduler.release();
    this.#problems?.[Symbol.dispose]();
    for (const channel of this.#waiting.splice(0)) channel.abort();
    for (const confirm of this.#confirmations.splice(0)) confirm(0);
    this.#admission.reject(admissionError(reason));
    finish();
    this.#environment.ended(this, reason, wasAdmitted);
  }
}

type EndReason =
  | "different-network"
  | "wrong-secret"
  | "not-admitted"
  | "overloaded"
  | "protocol-violation"
  | "incompatible"
  | "timeout"
  | "lost";

/** What a {@link ManagedConnection} needs from its node. */
export interface ConnectionEnvironment {
  readonly network: NetworkId;
  readonly local: PeerId;
  /** The keys that prove membership, derived from the network's secrets. */
  readonly keys: HandshakeInit["keys"];
  /** The tickets of this node. */
  readonly tickets: () => readonly string[];
  readonly gate: NodeGate;
  readonly ticketClock: TicketClock;
  /** True if this node listens nowhere. */
  readonly dialsOnly: boolean;
  /** Counts the listening peers whose clocks agree with the clock of this node. */
  clockWitnesses(): number;
  readonly names: PeerNames;
  /** The peer passes revocations on. Returns how many of them are in force here. */
  revoked(managed: ManagedConnection, revocations: readonly Uint8Array[]): number;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly diagnostics: Diagnostics;
  readonly meter: MeterRegistry;
  readonly options: Required<ConnectionTuning>;
  readonly coordinates: CoordinateEstimator;
  /** Aborts when the node closes. */
  readonly signal: AbortSignal;
  /** True if another peer can be admitted. An unused connection may be closed to make room. */
  makeRoom(isTool: boolean): boolean;
  /** A monotonic time on the schedule of pings that a new connection joins. */
  pingSchedule(): number;
  /** The peer was admitted. */
  admitted(managed: ManagedConnection): void;
  /** The admitted connection to a peer that needs no relay, if any. */
  direct(peer: PeerId): ManagedConnection | undefined;
  /** The other end of an admitted connection has opened a channel. */
  serve(managed: ManagedConnection, channel: Channel): void;
  /** See {@link LinkOwner.awaitMigration}. */
  awaitMigration(
    peer: PeerId,
    token: Uint8Array,
    take: (channel?: Channel, home?: LinkOwner) => void,
  ): void;
  /** A ping was answered after `roundTripMs`. */
  measured(managed: ManagedConnection, roundTripMs: number): void;
  /** The peer of an admitted connection has become silent, or answers again. */
  changed(): void;
  /** An admitted connection counts as lost, but stays open for some of its links. `ended` follows. */
  retired(managed: ManagedConnection, reason: CloseReason): void;
  /** The connection has ended. */
  ended(managed: ManagedConnection, reason: CloseReason, wasAdmitted: boolean): void;
}

/**
 * Opens a channel with the newest version of a protocol that the other end speaks.
 *
 * @throws the errors of `Connection.open`.
 */
async function openNewest(
  connection: Connection,
  protocol: Pick<Protocol<unknown>, "ids" | "runOnLimitedConnection">,
  signal: AbortSignal,
): Promise<Channel> {
  const { ids, runOnLimitedConnection } = protocol;
  for (const [at, id] of ids.entries()) {
    try {
      return await connection.open(id, { signal, runOnLimitedConnection });
    } catch (error) {
      if (!isMosaikError(error, "UNSUPPORTED") || at === ids.length - 1) throw error;
    }
  }
  throw new InvariantError("a protocol has at least one version");
}

/** Creates the error of a dial whose connection ended before the peer was admitted. */
function admissionError(reason: CloseReason): MosaikError {
  const data = { reason };
  switch (reason.name) {
    case "different-network":
      return new MosaikError(
        "WRONG_NETWORK",
        "the peer belongs to another network: check the network name of both",
        { detail: "different-network", data },
      );
    case "wrong-secret":
      return new MosaikError(
        "WRONG_NETWORK",
        "the peer has another network secret: check the secret of both",
        { detail: "wrong-secret", data },
      );
    case "not-admitted":
      return new MosaikError(
        "NOT_ALLOWED",
        reason.by === "local"
          ? reason.text ||
              "this node does not admit the peer: the peer has no ticket that `admit` accepts, or was shut out"
          : "the peer does not admit this node: it needs a valid ticket, or was shut out",
        { detail: "not-admitted", data },
      );
    case "incompatible":
      return new MosaikError(
        "INCOMPATIBLE",
        "the peer has an incompatible version: run the same major version on both",
        { detail: "peer-version", data },
      );
    case "timeout":
      return new MosaikError("UNAVAILABLE", "the peer did not complete the handshake in time", {
        detail: "handshake-timeout",
        data,
      });
    case "overloaded":
      return new MosaikError(
        "OVERLOADED",
        "the peer has reached its limit of connections: raise its `tuning.connections.maxConnections`, or run fewer processes that use it",
        { detail: "no-capacity", data },
      );
    default:
      return new MosaikError("UNAVAILABLE", "the connection closed", {
        detail: "connection-lost",
        data,
      });
  }
}
