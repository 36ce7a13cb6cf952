import { Deadline, defineMap, durationMsMax, outside } from "mosaik/internal/adapters";
import type { Namespace, Server, Socket } from "socket.io";
import type { Room, Session, SocketId } from "socket.io-adapter";
import * as v from "valibot";
import { openOnFirstUse, type StoreNode } from "../stores/open.ts";
import type { Cluster } from "./cluster.ts";
import { releaseMsMax, sentEventsMax } from "./config.ts";
import { contentOf, idOf, type KeptMessage, type MessageLog } from "./message-log.ts";
import { type EncodedPart, type Target, targetOf } from "./wire.ts";

const StoredSession = v.object({
  sid: v.string(),
  rooms: v.array(v.any()), // JavaScript programs also use numbers as rooms
  data: v.unknown(),
  /** The ids of the last events that were sent to the client. Any of them may be the last that it has received. */
  sent: v.array(v.string()),
  /** The server had acted on the messages of the others before this offset, and on its own before the mark. */
  offset: v.number(),
  mark: v.object({ server: v.string(), number: v.number() }),
  /** It changes when a backup is restored, which can bring back a session without the events after it. */
  epoch: v.string(),
});
type StoredSession = v.InferOutput<typeof StoredSession>;

/** What the namespaces of a server share for connection state recovery. */
export type RecoverySettings = NonNullable<ReturnType<typeof readRecoverySettings>>;

/** Returns `undefined` if connection state recovery is off. @throws `TypeError` if the node cannot use the key space. */
export function readRecoverySettings(
  server: Server,
  given: Partial<StoreNode>,
  topic: string,
  space: string,
) {
  const { connectionStateRecovery, pingInterval = 25_000, pingTimeout = 20_000 } = server._opts;
  if (!connectionStateRecovery) return undefined;
  const node = given as StoreNode; // `openOnFirstUse` checks it
  const ttlMs = Math.ceil(connectionStateRecovery.maxDisconnectionDuration ?? 0);
  // Engine.IO notices a dead connection within this time, so a client has received everything that is older.
  const inDoubtMs = pingInterval + pingTimeout;
  const sessions = defineMap(`${topic}.sessions`, { schema: StoredSession, space });
  const owner = "createAdapter() with connectionStateRecovery";
  const openSessions = openOnFirstUse(owner, node, sessions, undefined);
  return { node, space, sessions, openSessions, ttlMs, inDoubtMs, keptMs: ttlMs + inDoubtMs };
}

interface SentEvent {
  readonly id: string;
  readonly atMs: number;
  /** The number of holes that the log had when it was sent. */
  readonly holes: number;
}

interface MissedEvent {
  readonly id: string;
  readonly parts: readonly EncodedPart[];
}

/** Stores the sessions of one namespace when their clients disconnect, and restores them when they come back. */
export class Recovery {
  readonly #namespace: Namespace;
  readonly #cluster: Cluster;
  readonly #log: MessageLog;
  readonly #settings: RecoverySettings;
  /** The connected sockets by their private ids, and the last events that each was sent. */
  readonly #connected = new Map<string, Socket>();
  readonly #sent = new Map<SocketId, SentEvent[]>();
  /** The restored sessions whose sockets are still in a middleware, each with the last event of its client. */
  readonly #returning = new Map<SocketId, { session: StoredSession; lastId: string }>();
  /** The writes of sessions that are under way, by their private ids. They never reject. */
  readonly #storing = new Map<string, Promise<void>>();

  constructor(namespace: Namespace, cluster: Cluster, log: MessageLog, settings: RecoverySettings) {
    this.#namespace = namespace;
    this.#cluster = cluster;
    this.#log = log;
    this.#settings = settings;
  }

  /** The id of the next event that this server publishes. */
  get nextId(): string {
    return idOf(this.#log.nextName);
  }

  /**
   * Is called when a socket joins a room. It first does so after its middlewares, just before its client is told that it
   * is connected. Only from then on does it get live events, so this is the moment to collect those that it has missed.
   */
  attach(socket: Socket): void {
    if (this.#sent.has(socket.id)) return;
    this.#sent.set(socket.id, []);
    this.#connected.set(pidOf(socket), socket);
    const returning = this.#returning.get(socket.id);
    if (returning === undefined) return;
    this.#returning.delete(socket.id);
    const missed = this.#missedEvents(returning.session, returning.lastId);
    if (missed === undefined) {
      // The client must not be told that it has recovered. It reconnects, and gets a new session.
      Reflect.set(socket, "recovered", false);
      socket.conn.close();
      return;
    }
    for (const id of [returning.lastId, ...missed.map((event) => event.id)])
      this.recorder(id)(socket);
    // A client buffers events that come before its connection is confirmed, and would emit them twice if it had to
    // try again. So they are sent right afterwards, before the listeners of the application run.
    this.#namespace.prependOnceListener("connect", () => {
      for (const { parts } of missed) for (const part of parts) socket.conn.write(part);
    });
  }

  /** Forgets a socket that has disconnected, or that a middleware has refused. */
  detach(id: SocketId): void {
    const socket = this.#namespace.sockets.get(id);
    if (socket !== undefined) this.#connected.delete(pidOf(socket));
    this.#sent.delete(id);
    this.#returning.delete(id);
  }

  /** Returns a function that notes that an event is being sent to a socket. */
  recorder(id: string): (socket: Socket) => void {
    const event = { id, atMs: this.#cluster.clock.monotonic(), holes: this.#log.holes };
    return (socket) => {
      const sent = this.#sent.get(socket.id);
      if (sent === undefined) return;
      sent.push(event);
      this.#trim(sent, event.atMs);
    };
  }

  /** Stores the session of a socket that is disconnecting, unless its client could not recover anyway. */
  persist({ sid, pid, rooms, data }: Omit<Session, "missedPackets">): void {
    const { openSessions, ttlMs } = this.#settings;
    const { nextOffset: offset, nextName: mark, holes, epoch } = this.#log;
    const events = this.#sent.get(sid) ?? [];
    this.#trim(events, this.#cluster.clock.monotonic());
    const sent = events.filter((event) => event.holes === holes).map(({ id }) => id);
    if (offset === undefined || sent.length === 0) return;
    this.#log.append("mark");
    const session = { sid, rooms, data, sent, offset, mark, epoch };
    // A session is no part of a transaction whose callback disconnects its socket.
    const storing = outside(async () => {
      const sessions = await openSessions();
      await sessions.set(this.#keyOf(pid), session, { ttlMs: Math.min(ttlMs, durationMsMax) });
    })
      .catch(this.#cluster.report)
      .then(() => {
        if (this.#storing.get(pid) === storing) this.#storing.delete(pid);
      });
    this.#storing.set(pid, storing);
  }

  /** Disconnects the socket of a client that has come back. Resolves with whether this server has stored its session. */
  async release(pid: string): Promise<boolean> {
    this.#connected.get(pid)?._onclose("transport close");
    const storing = this.#storing.get(pid);
    await storing;
    return storing !== undefined;
  }

  /** Resolves when the sessions and the messages of this server are stored. It never rejects. */
  stored(): Promise<unknown> {
    return Promise.all([...this.#storing.values(), this.#log.stored()]);
  }

  /** Takes a session, so that no other server can. Resolves with `null` if the client must get a new session. */
  async restore(pid: string, lastId: string): Promise<Session | null> {
    // The client may have sent anything.
    if (!/^[\w-]{1,64}$/.test(pid) || this.#cluster.isClosed) return null;
    using deadline = new Deadline(this.#cluster.clock, this.#cluster.requestTimeoutMs);
    const { signal } = deadline;
    try {
      let session = await this.#take(pid, signal);
      if (session === undefined) {
        // A client often reconnects before its former server has noticed that it is gone.
        await this.#askForRelease(pid);
        session = await this.#take(pid, signal);
      }
      if (session === undefined) return null;
      await this.#log.untilRead(session.mark, signal);
      if (this.#missedEvents(session, lastId) === undefined) return null;
      const { sid, rooms, data } = session;
      this.#returning.set(sid, { session, lastId });
      // Socket.IO would send `missedPackets` before the middlewares, and lose the events that arrive while they run.
      return { sid, pid, rooms, data, missedPackets: [] };
    } catch (error) {
      this.#cluster.report(error);
      return null;
    }
  }

  #take(pid: string, signal: AbortSignal): Promise<StoredSession | undefined> {
    const { node, sessions } = this.#settings;
    const key = this.#keyOf(pid);
    return node.transaction(
      async (tx) => {
        const session = await tx.open(sessions).get(key);
        if (session !== undefined) await tx.open(sessions).delete(key);
        return session;
      },
      { signal },
    );
  }

  /** Resolves when a server has stored the session, when all have answered, or when the time is up. */
  #askForRelease(pid: string): Promise<void> {
    return new Promise((resolve) => {
      const done = () => resolve();
      const target = targetOf(this.#namespace.name);
      const local = this.release(pid).then((isStored) => isStored && done());
      this.#cluster.ask({ kind: "release", target, pid }, releaseMsMax, {
        onValue: done,
        onEnd: () => void local.then(done),
      });
    });
  }

  /** The events that a client lacks, in order, or `undefined` if it cannot be given all of them. */
  #missedEvents(session: StoredSession, lastId: string): MissedEvent[] | undefined {
    const { sent, offset, mark, rooms, epoch } = session;
    const later = this.#log.since(offset);
    // Without the mark, the log was dropped, and the offset means nothing.
    const isSameLog = epoch === this.#log.epoch && this.#log.find(idOf(mark));
    if (later === undefined || !isSameLog || !sent.includes(lastId)) return undefined;

    const missed: MissedEvent[] = [];
    for (const id of sent.slice(sent.indexOf(lastId) + 1)) {
      const message = this.#log.find(id);
      const content = message && contentOf(message);
      if (content?.kind !== "broadcast") return undefined;
      missed.push({ id, parts: content.parts });
    }
    const own = new Set<Room>(rooms);
    for (const message of later) {
      const isBeforeMark = message.server === mark.server && message.number < mark.number;
      if (isBeforeMark) continue;
      const effect = this.#effectOf(message, own, mark.server);
      if (effect === "invalidates") return undefined;
      if (effect !== "none") missed.push(effect);
    }
    return missed;
  }

  /** What a message means for a socket that was away. */
  #effectOf(
    message: KeptMessage,
    rooms: ReadonlySet<Room>,
    formerServer: string,
  ): MissedEvent | "invalidates" | "none" {
    const content = contentOf(message);
    if (content === undefined || content.kind === "reply" || content.kind === "part") return "none";
    const order = content.kind === "request" ? content.question : content;
    if (order.target.namespace !== this.#namespace.name || !isTarget(order.target, rooms))
      return "none";
    switch (order.kind) {
      case "broadcast": {
        if (order.id === undefined) return "none";
        const event = { id: order.id, parts: order.parts };
        if (!order.target.flags?.local) return event;
        // A client that has moved was on no server, so nobody can say which local events were meant for it.
        if (formerServer !== this.#log.server) return "invalidates";
        return message.server === formerServer ? event : "none";
      }
      // A client must not escape being removed from a room, or from the server, by being away.
      case "disconnect":
        return "invalidates";
      case "leave":
        return order.rooms.some((room) => rooms.has(room)) ? "invalidates" : "none";
      case "join":
        return order.rooms.every((room) => rooms.has(room)) ? "none" : "invalidates";
      case "broadcast-with-ack":
      case "emit":
      case "emit-with-ack":
      case "fetch":
      case "release":
        return "none";
    }
  }

  /** Keeps the events that may not have arrived, and the event before them. */
  #trim(sent: SentEvent[], nowMs: number): void {
    const arrivedMs = nowMs - this.#settings.inDoubtMs;
    while (sent.length > sentEventsMax || (sent[1]?.atMs ?? nowMs) < arrivedMs) sent.shift();
  }

  #keyOf(pid: string): string {
    return `${pid} ${this.#namespace.name}`;
  }
}

function isTarget(target: Target, rooms: ReadonlySet<Room>): boolean {
  const isIn = (room: Room): boolean => rooms.has(room);
  return (target.rooms.length === 0 || target.rooms.some(isIn)) && !target.except.some(isIn);
}

/** The secret id by which a client asks for its session. It is a private field. */
function pidOf(socket: Socket): string {
  return Reflect.get(socket, "pid");
}
