import {
  type Clock,
  type NetworkId,
  networkId,
  type Random,
  silentLogger,
} from "@mosaik/primitives";
import { concatBytes, sleep } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import { expect } from "vitest";
import type {
  Channel,
  ChannelListener,
  Connection,
  Transport,
  TransportFactory,
} from "../../src/transport.ts";

/** The protocol of the tests. */
export const echo = "/conformance/echo/1";
/** Options with a signal that never aborts. */
export const never = { signal: new AbortController().signal };

/** A started transport, and the calls of its listener. */
export interface StartedTransport {
  readonly transport: Transport;
  /** Connections that others made. */
  readonly connected: Connection[];
  /** Channels that others opened. */
  readonly opened: { readonly connection: Connection; readonly channel: Channel }[];
}

/** Two connected nodes. */
export interface Pair {
  readonly a: StartedTransport;
  readonly b: StartedTransport;
  /** The end of `a`, which dialled. */
  readonly outbound: Connection;
  /** The end of `b`. */
  readonly inbound: Connection;
}

/** Both ends of a channel. `near` is where it was opened. */
export interface ChannelPair {
  readonly near: Channel;
  readonly far: Channel;
}

/** Both ends of a channel, each with a listener that records. */
export interface TappedPair extends ChannelPair {
  readonly nearTap: RecordingListener;
  readonly farTap: RecordingListener;
}

/** The fixture of one test: creates transports, waits for conditions, and cleans up. */
export class Fixture {
  readonly environment: TransportEnvironment;
  readonly network: NetworkId = networkId("conformance");
  readonly #transports: Transport[] = [];
  readonly #taps: RecordingListener[] = [];

  constructor(environment: TransportEnvironment) {
    this.environment = environment;
  }

  get clock(): Clock {
    return this.environment.clock;
  }

  /** A transport that is not started. */
  async transport(): Promise<Transport> {
    const { clock, random } = this.environment;
    const identity = ed25519.identity(random.bytes(32));
    const context = { networkId: this.network, identity, clock, random, log: silentLogger };
    const transport = await this.environment.transport(context);
    this.#transports.push(transport);
    expect(transport.peer).toBe(identity.peer);
    return transport;
  }

  /** A node that listens and serves {@link echo}. */
  async node(): Promise<StartedTransport> {
    const transport = await this.transport();
    const node: StartedTransport = { transport, connected: [], opened: [] };
    transport.serve(echo);
    await transport.start({
      connected: (connection) => {
        connection.admitted();
        node.connected.push(connection);
      },
      opened: (connection, channel) => void node.opened.push({ connection, channel }),
      discovered: () => {},
    });
    return node;
  }

  /** Two nodes, the first of which dialled the second. */
  async pair(): Promise<Pair> {
    const [a, b] = [await this.node(), await this.node()];
    const outbound = await this.dial(a, b);
    await this.until(() => b.connected.length === 1, "the other end is connected too");
    return { a, b, outbound, inbound: itemOf(b.connected, 0) };
  }

  /** Dials by peer and address, and admits the peer. */
  async dial(from: StartedTransport, to: StartedTransport): Promise<Connection> {
    const target = { peer: to.transport.peer, addresses: to.transport.addresses.value };
    const connection = await from.transport.dial(target, never);
    connection.admitted();
    return connection;
  }

  /** Opens a channel to a node over a connection, and waits for its other end. */
  async open(connection: Connection, to: StartedTransport): Promise<ChannelPair> {
    const before = to.opened.length;
    const near = await connection.open(echo, never);
    await this.until(() => to.opened.length > before, "the other end has the channel");
    return { near, far: itemOf(to.opened, before).channel };
  }

  /** Like `open`, but with recording listeners at both ends. */
  async openTapped(connection: Connection, to: StartedTransport): Promise<TappedPair> {
    const { near, far } = await this.open(connection, to);
    return { near, far, nearTap: this.listener(near), farTap: this.listener(far) };
  }

  /** Attaches a recording listener to a channel. */
  listener(channel: Channel): RecordingListener {
    const listener = new RecordingListener();
    channel.listen(listener);
    this.#taps.push(listener);
    return listener;
  }

  /** Waits until a condition is true; fails after ten seconds of the environment's clock. */
  async until(holds: () => boolean, what: string): Promise<void> {
    const endsAt = this.clock.monotonic() + untilMs;
    while (!holds()) {
      expect(this.clock.monotonic(), `it did not happen in time: ${what}`).toBeLessThan(endsAt);
      await this.pause(2);
    }
  }

  /** Lets time pass. */
  pause(ms: number): Promise<void> {
    return sleep(this.clock, ms);
  }

  /** Closes every transport. */
  async close(): Promise<void> {
    await Promise.all(this.#transports.map((transport) => transport.close()));
  }

  /** Checks that no listener was called after its channel had ended. */
  check(): void {
    expect(this.#taps.flatMap((listener) => listener.callsAfterEnded)).toEqual([]);
  }
}

/** Returns the item at an index, which must exist. */
export function itemOf<Item>(items: readonly Item[], index: number): Item {
  const item = items[index];
  if (item === undefined) throw new Error(`nothing at ${index} of ${items.length}`);
  return item;
}

const untilMs = 10_000;

/** A listener that records its calls. */
export class RecordingListener implements ChannelListener {
  readonly #chunks: Uint8Array[] = [];
  /** The number of received bytes. */
  count = 0;
  /** The number of `drained` calls. */
  drains = 0;
  /** The number of `ended` calls. More than one call is a bug. */
  ends = 0;
  /** The names of the callbacks that were called after `ended`. Any such call is a bug. */
  readonly callsAfterEnded: string[] = [];

  /** All received bytes, in order. */
  get bytes(): Uint8Array {
    return concatBytes(...this.#chunks);
  }

  received(bytes: Uint8Array): void {
    if (this.ends > 0) this.callsAfterEnded.push("received");
    this.#chunks.push(bytes);
    this.count += bytes.byteLength;
  }

  drained(): void {
    if (this.ends > 0) this.callsAfterEnded.push("drained");
    this.drains++;
  }

  ended(): void {
    if (this.ends > 0) this.callsAfterEnded.push("ended");
    this.ends++;
  }
}

/** The transport to test with `transportSuite()`. */
export interface TransportSuite {
  /** The name of the adapter, for the titles of the tests. */
  readonly name: string;
  /** Creates the environment of one test. */
  createEnvironment(): TransportEnvironment | Promise<TransportEnvironment>;
}

/** The environment of one test. */
export interface TransportEnvironment {
  /** A real or a virtual clock. */
  readonly clock: Clock;
  readonly random: Random;
  /** Creates the transports of the test; each listens on an address of its own. */
  readonly transport: TransportFactory;
  /** A valid address at which nobody listens. */
  readonly deadAddress: string;
  /** Set this if the transport cannot tell why a dial has failed, as with WebSockets. */
  readonly hidesRefusals?: boolean | undefined;
  /** Runs the test while advancing a virtual clock. Default: it just calls the test. */
  run?(test: () => Promise<void>): Promise<void>;
  /** Frees the resources of the environment, after the transports are closed. */
  close?(): Promise<void>;
}

/** Declares a test that every transport must pass. */
export type DeclareTest = (title: string, check: (fixture: Fixture) => Promise<void>) => void;
