import { waitAtMost } from "mosaik/internal/adapters";
import type { Namespace, Socket } from "socket.io";
import {
  Adapter,
  type BroadcastOptions,
  type Room,
  type Session,
  type SocketId,
} from "socket.io-adapter";
import type { Cluster, Interest, LocalNamespace } from "./cluster.ts";
import { routedRoomsMax } from "./config.ts";
import { EncodedEvent, eventType, type Packet, reusingEncoder } from "./encoded-event.ts";
import type { Recovery } from "./recovery.ts";
import {
  type Notice,
  optionsOf,
  type ServerAnswer,
  type ServerQuestion,
  subjects,
  targetOf,
} from "./wire.ts";

/**
 * The adapter of one namespace.
 *
 * It extends the built-in adapter and not Socket.IO's `ClusterAdapter`, which serves local clients only after a publish
 * has settled and so reorders their events. Each method here queues its message for the other servers and then acts
 * locally in the same call. The message comes first because the local action can run listeners that send more.
 */
export class MosaikAdapter extends Adapter implements LocalNamespace {
  readonly #namespace: Namespace;
  readonly #cluster: Cluster;
  readonly #recovery: Recovery | undefined;
  readonly #roomInterests = new Map<Room, Interest>();
  #namespaceInterest: Interest | undefined;
  /** The rooms that `socketsJoin` is filling on other servers, each with the number of such calls. */
  readonly #filling = new Map<Room, number>();

  constructor(namespace: Namespace, cluster: Cluster, recovery: Recovery | undefined) {
    super(namespace);
    this.#namespace = namespace;
    this.#cluster = cluster;
    this.#recovery = recovery;
    Reflect.set(this, "encoder", reusingEncoder(namespace.server)); // a private field of the base class
    cluster.add(namespace.name, this);
    this.on("delete-room", (room: Room) => {
      this.#roomInterests.get(room)?.close();
      this.#roomInterests.delete(room);
    });
  }

  /** It can still publish afterwards: an empty dynamic namespace is closed before its last `disconnect` listeners run. */
  override async close(): Promise<void> {
    for (const interest of this.#roomInterests.values()) interest.close();
    this.#roomInterests.clear();
    this.#leaveNamespace();
    this.#cluster.remove(this.#namespace.name, this);
    if (this.#recovery === undefined) return;
    // `io.close()` waits for this before it drops the connections, so the clients find their sessions elsewhere.
    const { clock, requestTimeoutMs } = this.#cluster;
    await waitAtMost(clock, requestTimeoutMs, this.#recovery.stored());
  }

  override persistSession(session: Omit<Session, "missedPackets">): void {
    this.#recovery?.persist(session);
  }

  override async restoreSession(pid: string, offset: string): Promise<Session> {
    // The base class also returns `null`, although its type does not say so.
    return (await this.#recovery?.restore(pid, offset)) as Session;
  }

  override async serverCount(): Promise<number> {
    return 1 + (await this.#cluster.otherServers()).length;
  }

  /** The socket is in the rooms at once. The promise resolves when the other servers send their broadcasts here. */
  override addAll(id: SocketId, rooms: Set<Room>): Promise<void> | void {
    const { name, sockets } = this.#namespace;
    this.#namespaceInterest ??= this.#cluster.subscribe(subjects.namespace(name));
    for (const room of rooms) {
      if (!this.#roomInterests.has(room))
        this.#roomInterests.set(room, this.#cluster.subscribe(subjects.room(name, room)));
    }
    const joined = this.#whenKnown(rooms);
    // A socket that joins in a middleware is not listed yet. It is held when it joins the room of its id.
    const socket = sockets.get(id);
    if (socket !== undefined) this.#recovery?.attach(socket);
    const connection = socket?.conn;
    if (joined !== undefined && connection !== undefined && !this.#bypassesEngine()) {
      this.#cluster.holds.holdUntil(connection as object, joined);
    }
    void super.addAll(id, rooms);
    return joined;
  }

  override delAll(id: SocketId): void {
    this.#recovery?.detach(id);
    super.delAll(id);
    if (this.sids.size === 0) this.#leaveNamespace();
  }

  override broadcast(packet: Packet, options: BroadcastOptions): void {
    // With recovery, `socket.emit()` comes here too. Only this connection could answer an event with a callback.
    if (packet.id !== undefined) {
      super.broadcast(packet, options);
      return;
    }
    const id = options.flags?.volatile ? undefined : this.#recovery?.nextId;
    const data = id === undefined ? packet.data : [...packet.data, id];
    const event = EncodedEvent.encode(this.#namespace.server, this.#namespace.name, data);
    this.#notify({ kind: "broadcast", target: this.#target(options), parts: event.parts, id });
    this.#deliver(event, options, id);
  }

  /**
   * Socket.IO calls `serverCount()` right after this, and then waits for that many calls of `countClients` and for as
   * many acknowledgements as they add up to. Another server is counted here only when it is done, with the number of
   * acknowledgements that it has sent, so that nothing is left to wait for if it dies halfway.
   */
  override broadcastWithAck(
    packet: Packet,
    options: BroadcastOptions,
    countClients: (clients: number) => void,
    acknowledge: (value: unknown) => void,
  ): void {
    if (options.flags?.local) {
      // Socket.IO 4.8.4 waits for every server even after a local broadcast, and would time out. So the others are
      // counted as having no clients.
      void this.serverCount().then((servers) => {
        for (let other = 1; other < servers; other++) countClients(0);
      });
    } else {
      const target = this.#target(options);
      this.#cluster.ask(
        { kind: "broadcast-with-ack", target, data: packet.data },
        options.flags?.timeout ?? 0,
        // If a server fails, it is never counted, and Socket.IO's own timer tells the caller.
        { onValue: acknowledge, onServerDone: countClients, onEnd: () => {} },
      );
    }
    super.broadcastWithAck(packet, options, countClients, acknowledge);
  }

  override addSockets(options: BroadcastOptions, rooms: Room[]): void {
    if (!options.flags?.local) {
      // `socketsJoin(room)` returns nothing to await, and the next line often broadcasts to that room. Until all
      // servers have answered, this server cannot know which of them have members, so it sends to all of them.
      const filled = [...rooms];
      const question: ServerQuestion = { kind: "join", target: this.#target(options), rooms };
      this.#cluster.ask(question, this.#timeoutMs(options), {
        onValue: () => {},
        onEnd: (error) => {
          this.#countFilling(filled, -1);
          if (error !== undefined) this.#cluster.report(error);
        },
      });
      this.#countFilling(filled, 1);
    }
    super.addSockets(options, rooms);
  }

  override delSockets(options: BroadcastOptions, rooms: Room[]): void {
    this.#notify({ kind: "leave", target: this.#target(options), rooms });
    super.delSockets(options, rooms);
  }

  override disconnectSockets(options: BroadcastOptions, close: boolean): void {
    this.#notify({ kind: "disconnect", target: this.#target(options), close });
    super.disconnectSockets(options, close);
  }

  override async fetchSockets(options: BroadcastOptions): Promise<{ id: SocketId }[]> {
    const local = super.fetchSockets(options);
    if (options.flags?.local) return local;
    const remote = await new Promise<unknown[]>((resolve, reject) => {
      const question: ServerQuestion = { kind: "fetch", target: this.#target(options) };
      this.#collect(question, this.#timeoutMs(options), (error, sockets) =>
        error === null ? resolve(sockets) : reject(error),
      );
    });
    return [...(await local), ...remote];
  }

  override async sockets(rooms: Set<Room>): Promise<Set<SocketId>> {
    return new Set((await this.fetchSockets({ rooms })).map(({ id }) => id));
  }

  override serverSideEmit(data: unknown[]): void {
    const target = this.#target();
    const acknowledge = data.at(-1);
    if (typeof acknowledge !== "function") {
      this.#cluster.publish([subjects.servers], { kind: "emit", target, data });
      return;
    }
    const question: ServerQuestion = { kind: "emit-with-ack", target, data: data.slice(0, -1) };
    this.#collect(question, this.#timeoutMs(), (error, values) => acknowledge(error, values));
  }

  onNotice(notice: Notice): void {
    const options = optionsOf(notice.target);
    switch (notice.kind) {
      case "broadcast":
        if (!options.flags?.local)
          this.#deliver(new EncodedEvent(this.#namespace.server, notice.parts), options, notice.id);
        break;
      case "leave":
        super.delSockets(options, notice.rooms);
        break;
      case "disconnect":
        super.disconnectSockets(options, notice.close);
        break;
      case "emit":
        this.#emitOnServer(notice.data);
        break;
    }
  }

  onQuestion(question: ServerQuestion, reply: (answer: ServerAnswer) => void): void {
    const options = optionsOf(question.target);
    const finish = (values: unknown[]) =>
      reply({ values: values.map((value) => ({ value })), isLast: true });
    switch (question.kind) {
      case "broadcast-with-ack":
        this.#broadcastForOtherServer({ type: eventType, data: question.data }, options, reply);
        break;
      case "join":
        super.addSockets(options, question.rooms);
        void Promise.resolve(this.#whenKnown(question.rooms)).then(() => finish([]));
        break;
      case "fetch":
        void super.fetchSockets(options).then((sockets) => finish(sockets.map(detailsOf)));
        break;
      case "release":
        void Promise.resolve(this.#recovery?.release(question.pid)).then((isStored) =>
          finish(isStored ? [true] : []),
        );
        break;
      case "emit-with-ack":
        // The sender ignores a second call, because this server is done by then.
        this.#emitOnServer([...question.data, (value: unknown) => finish([value])]);
        break;
    }
  }

  #deliver(event: EncodedEvent, options: BroadcastOptions, id: string | undefined): void {
    // `apply` is the private method with which the base class finds the sockets of a broadcast.
    if (id !== undefined && this.#recovery) this["apply"](options, this.#recovery.recorder(id));
    super.broadcast(event, options);
  }

  #broadcastForOtherServer(
    packet: Packet,
    options: BroadcastOptions,
    reply: (answer: ServerAnswer) => void,
  ): void {
    let unanswered = 0;
    // Socket.IO forgets unanswered acknowledgements only on the server that has sent the event.
    const forget = this.#cluster.clock.after(options.flags?.timeout ?? 0, () => {
      for (const socket of this.#namespace.sockets.values())
        Reflect.get(socket, "acks").delete(packet.id);
    });
    const send = (values: ServerAnswer["values"]): void => {
      if (unanswered === 0) forget.cancel();
      reply({ values, isLast: unanswered === 0 });
    };
    const countClients = (clients: number): void => {
      unanswered = clients;
      if (clients === 0) send([]);
    };
    super.broadcastWithAck(packet, options, countClients, (value: unknown) => {
      unanswered--;
      send([{ value }]);
    });
  }

  #emitOnServer(data: unknown[]): void {
    this.#namespace._onServerSideEmit(data as [string, ...unknown[]]);
  }

  /** Sends a notice to the servers that have sockets which it is about. */
  #notify(notice: Notice): void {
    const { namespace, rooms, flags } = notice.target;
    // A local event is for no other server, but its client may need it again after it has moved to one.
    const isReplayable = notice.kind === "broadcast" && notice.id !== undefined;
    if (flags?.local && !isReplayable) return;
    const isForAll =
      rooms.length === 0 ||
      rooms.length > routedRoomsMax ||
      (rooms.length > 1 && !this.#cluster.hasRoomForDuplicates) ||
      rooms.some((room) => this.#filling.has(room));
    const to = isForAll
      ? [subjects.namespace(namespace)]
      : rooms.map((room) => subjects.room(namespace, room));
    this.#cluster.publish(to, notice);
  }

  #collect(
    question: ServerQuestion,
    timeoutMs: number,
    done: (error: Error | null, values: unknown[]) => void,
  ): void {
    const values: unknown[] = [];
    this.#cluster.ask(question, timeoutMs, {
      onValue: (value) => values.push(value),
      onEnd: (error) => done(error ?? null, values),
    });
  }

  /** Resolves when the other servers know that these rooms have members here. `undefined` if they know already. */
  #whenKnown(rooms: Iterable<Room>): Promise<void> | undefined {
    const interests = [...rooms].map((room) => this.#roomInterests.get(room));
    const pending = [this.#namespaceInterest, ...interests].flatMap((one) => one?.pending ?? []);
    return pending.length <= 1 ? pending[0] : Promise.all(pending).then(() => {});
  }

  /** On uWebSockets.js, broadcasts do not pass through the queue of Engine.IO, so they would overtake held packets. */
  #bypassesEngine(): boolean {
    return this.#namespace.server.engine?.constructor.name === "uServer";
  }

  #countFilling(rooms: readonly Room[], change: number): void {
    for (const room of rooms) {
      const calls = (this.#filling.get(room) ?? 0) + change;
      if (calls === 0) this.#filling.delete(room);
      else this.#filling.set(room, calls);
    }
  }

  #leaveNamespace(): void {
    this.#namespaceInterest?.close();
    this.#namespaceInterest = undefined;
  }

  #target(options?: BroadcastOptions) {
    return targetOf(this.#namespace.name, options);
  }

  #timeoutMs(options?: BroadcastOptions): number {
    return options?.flags?.timeout ?? this.#cluster.requestTimeoutMs;
  }
}

/** The fields from which Socket.IO makes a `RemoteSocket`. */
function detailsOf({ id, handshake, rooms, data }: Socket) {
  // Some session middleware puts its store into the handshake, and a store has cycles.
  return { id, handshake: { ...handshake, sessionStore: undefined }, rooms: [...rooms], data };
}
