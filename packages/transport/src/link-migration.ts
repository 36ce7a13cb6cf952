import type { Clock, Logger, PeerId, Random } from "@mosaik/primitives";
import { concatBytes, encodeHex } from "@mosaik/primitives/internal";
import { linkBacklogBytesMax, linkCloseTimeoutMs } from "./config.ts";
import type { CommonReason } from "./protocol.ts";
import type { Channel, ChannelListener, Connection } from "./transport.ts";

/** The protocol of channels to which links migrate from another connection. */
export const migrationProtocol = "/mosaik/move/1";

/** The length of a migration's token: the first bytes on its channel. */
export const migrationTokenBytes = 16;

type TakeChannel = (channel?: Channel, home?: LinkOwner) => void;

/**
 * Moves a link that this node opened to another connection. If that fails, the link stays where it
 * is.
 */
export async function migrateLink(
  link: MigratableLink,
  connection: Connection,
  home: LinkOwner,
  { signal, random, log }: { signal: AbortSignal; random: Random; log: Logger },
): Promise<void> {
  try {
    const channel = await connection.open(migrationProtocol, { signal });
    link.migrateTo(channel, random.bytes(migrationTokenBytes), home);
  } catch (error) {
    const { peer } = connection;
    log.debug("a link could not migrate: it stays on its connection for now", { peer, error });
  }
}

/** The inbound migrations: matches links with their new channels, whichever comes first. */
export class LinkMigrations {
  readonly #clock: Clock;
  readonly #links = new Map<string, TakeChannel>();
  readonly #channels = new Map<string, (take: TakeChannel) => void>();
  /** Bytes that wait for a link, by peer. */
  readonly #kept = new Map<PeerId, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A link waits for the channel that begins with a token. */
  linkArrived(peer: PeerId, token: Uint8Array, take: TakeChannel): void {
    const name = nameOf(peer, token);
    const give = this.#channels.get(name);
    if (give !== undefined) return give(take);
    const timer = this.#clock.after(linkCloseTimeoutMs, () => {
      if (this.#links.delete(name)) take();
    });
    this.#links.set(name, (channel, home) => {
      timer.cancel();
      take(channel, home);
    });
  }

  /** A peer has opened a channel for a link. */
  channelArrived(peer: PeerId, home: LinkOwner, channel: Channel): void {
    const arriving = new ArrivingChannel(channel);
    let name: string | undefined;
    const forget = (): void => {
      timer.cancel();
      if (name !== undefined) this.#channels.delete(name);
      this.#count(peer, -arriving.keptBytes);
    };
    const timer = this.#clock.after(linkCloseTimeoutMs, () => {
      forget();
      channel.abort();
    });
    arriving.begin({
      kept: (bytes) => {
        if (this.#count(peer, bytes) > linkBacklogBytesMax) channel.abort();
      },
      named: (token) => {
        name = nameOf(peer, token);
        const give = (take: TakeChannel): void => {
          forget();
          take(arriving, home);
        };
        const take = this.#links.get(name);
        if (take === undefined) return void this.#channels.set(name, give);
        this.#links.delete(name);
        give(take);
      },
    });
  }

  #count(peer: PeerId, bytes: number): number {
    const kept = (this.#kept.get(peer) ?? 0) + bytes;
    if (kept === 0) this.#kept.delete(peer);
    else this.#kept.set(peer, kept);
    return kept;
  }
}

/** The callbacks of an {@link ArrivingChannel}. */
interface ArrivingChannelOwner {
  /** The number of waiting bytes has changed by this amount. */
  kept(bytes: number): void;
  /** The token has arrived. */
  named(token: Uint8Array): void;
}

/** A channel that begins with a token, and keeps what arrives after it until its link listens. */
class ArrivingChannel implements Channel {
  readonly protocol: string;
  readonly #channel: Channel;
  #kept: Uint8Array[] = [];
  #isNamed = false;
  #isEnded = false;
  #listener: ChannelListener | undefined;

  constructor(channel: Channel) {
    this.protocol = channel.protocol;
    this.#channel = channel;
  }

  /** Begins to read. */
  begin(owner: ArrivingChannelOwner): void {
    this.#channel.listen({
      received: (bytes) =>
        this.#listener === undefined ? this.#keep(bytes, owner) : this.#listener.received(bytes),
      drained: () => this.#listener?.drained(),
      ended: () => {
        this.#isEnded = true;
        this.#listener?.ended();
      },
    });
  }

  #keep(bytes: Uint8Array, owner: ArrivingChannelOwner): void {
    this.#kept.push(bytes);
    owner.kept(bytes.byteLength);
    if (this.#isNamed || this.keptBytes < migrationTokenBytes) return;
    this.#isNamed = true;
    const all = concatBytes(...this.#kept);
    this.#kept = [all.subarray(migrationTokenBytes)];
    owner.kept(-migrationTokenBytes);
    owner.named(all.subarray(0, migrationTokenBytes));
  }

  get keptBytes(): number {
    return this.#kept.reduce((sum, { byteLength }) => sum + byteLength, 0);
  }

  get full(): boolean {
    return this.#channel.full;
  }

  write(bytes: Uint8Array, sent?: () => void): boolean {
    return this.#channel.write(bytes, sent);
  }

  listen(listener: ChannelListener): void {
    this.#listener = listener;
    for (const bytes of this.#kept.splice(0)) {
      if (bytes.byteLength > 0) listener.received(bytes);
    }
    if (this.#isEnded) listener.ended();
  }

  end(): void {
    this.#channel.end();
  }

  abort(): void {
    this.#channel.abort();
  }
}

function nameOf(peer: PeerId, token: Uint8Array): string {
  return `${peer} ${encodeHex(token)}`;
}

/** The connection of a link, as the link uses it. */
export interface LinkOwner {
  /** Its round-trip time, in milliseconds. */
  readonly rttMs: number;
  /** The shortest of its last few round trips, in milliseconds. */
  readonly minRttMs: number;
  /**
   * Until when bytes that were sent at `sentAt` count as moving: while they lack their receipt and the peer is heard, or
   * while pings wait behind a backlog in either direction. Times are on the monotonic clock, in milliseconds.
   */
  deliveringUntil(sentAt: number): number;
  /** Returns a channel whose writes to a channel of this connection take turns with its other channels. */
  schedule(channel: Channel): Channel;
  /** A link has migrated to this connection. */
  joined(link: MigratableLink): void;
  /** A link has ended, or migrated to another connection. */
  left(link: MigratableLink): void;
  /**
   * Calls `take` with the link's new channel and its connection, or without arguments if that
   * channel is lost.
   */
  awaitMigration(token: Uint8Array, take: (channel?: Channel, home?: LinkOwner) => void): void;
}

/** A link of any protocol, as its connection uses it. */
export interface MigratableLink {
  readonly protocol: string;
  readonly direction: "inbound" | "outbound";
  readonly traffic: LinkTraffic;
  /** True if its listener may want to keep it when the connection times out. */
  readonly mayOutlast: boolean;
  /** True if its listener says that the peer can do without it. */
  readonly isExpendable: boolean;
  /** Tells the listener that the connection is retired, and ends the link as lost unless the listener keeps it. */
  retire(silentMs: number): void;
  close(reason?: CommonReason): void;
  migrateTo(channel: Channel, token: Uint8Array, home: LinkOwner): void;
}

/** The traffic of a link, and the bytes that wait to be sent. */
export interface LinkTraffic {
  readonly bytesSent: number;
  readonly bytesReceived: number;
  readonly backlogBytes: number;
}
