import {
  type Identity,
  type Logger,
  type NetworkId,
  type PeerId,
  type Random,
  WatchSource,
} from "@mosaik/primitives";
import { silentMeter } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import type { VirtualClock, World } from "@mosaik/testing";
import type { Diagnostics, Link, Protocol, ServiceContext } from "@mosaik/transport";
import { NodeGate, NodeLifecycle, PeerNames, ProblemRegistry } from "@mosaik/transport/internal";
import type { Network } from "./network.ts";

/** The simulated surroundings of a process. */
export interface Environment {
  readonly world: World;
  readonly network: Network;
  readonly networkId: NetworkId;
  /** The process that now runs as a peer. */
  readonly processOf: (peer: PeerId) => Process | undefined;
}

/** Options of a process. */
export interface ProcessInit {
  readonly environment: Environment;
  /** The number of the node. */
  readonly number: number;
  readonly peer: PeerId;
  /** The number of this start of the node, from 1. */
  readonly epoch: number;
  readonly log: Logger;
}

type Accept = (link: Link<unknown>) => void;

/** Diagnostics without clients. */
/** One run of a node's program, with the services that the system gives it. */
export class Process {
  readonly number: number;
  readonly epoch: number;
  readonly peer: PeerId;
  /** Orders processes with one identity, at random. */
  readonly address: string;
  readonly clock: VirtualClock;
  readonly random: Random;
  readonly served = new Map<string, Accept>();
  readonly #actions = new Map<string, (input: unknown) => unknown>();
  readonly context: ServiceContext;
  isAlive = true;
  /** True if its event loop was ever paused. */
  wasPaused = false;
  /** Resolves when the process has ended. */
  readonly ended: Promise<void>;
  readonly #abort = new AbortController();
  #end: () => void = () => {};
  #isPaused = false;
  #inbox: (() => void)[] = [];

  constructor({ environment, number, peer, epoch, log }: ProcessInit) {
    const { world, network, networkId } = environment;
    this.number = number;
    this.epoch = epoch;
    this.peer = peer;
    this.ended = new Promise((resolve) => {
      this.#end = resolve;
    });
    this.clock = world.clock();
    this.random = world.random(`node ${number} life ${epoch}`);
    this.address = `${(number * 7) % 10}`;
    this.context = {
      host: { id: undefined, watchEventLoop: () => ({ stalls: () => [], close() {} }) },
      networkId,
      peer,
      identity: identityOf(peer),
      ed25519,
      clock: this.clock,
      random: this.random,
      log,
      meter: silentMeter,
      diagnostics: {
        addSection: () => ({ [Symbol.dispose]: () => {} }),
        addAction: ({ name }, act) => {
          this.#actions.set(name, act as (input: unknown) => unknown); // by the action's schema
          return { [Symbol.dispose]: () => void this.#actions.delete(name) };
        },
        addSameUserAction: () => ({ [Symbol.dispose]: () => {} }),
        addTransfer: () => ({ [Symbol.dispose]: () => {} }),
        emit: () => {},
        problems: () => new ProblemRegistry(this.clock).createReporter(log),
      } satisfies Diagnostics,
      signal: this.#abort.signal,
      lifecycle: new NodeLifecycle({ clock: this.clock, log }),
      seeds: [],
      names: new PeerNames(),
      tags: [tagOf(number)],
      addresses: new WatchSource([]),
      connections: new WatchSource(new Map()),
      coordinates: { settled: undefined, isOutdated: () => false },
      onDisconnect: () => ({ [Symbol.dispose]: () => {} }),
      onDiscovered: () => ({ [Symbol.dispose]: () => {} }),
      isDiscovering: false,
      dialsOnly: false,
      isName: () => false,
      resolve: async (address) => [address],
      onExit: () => ({ [Symbol.dispose]: () => {} }),
      isLearnedAddress: () => false,
      setAddresses: () => {},
      tickets: [],
      showTickets: () => {},
      gate: new NodeGate({ network: networkId, local: peer, clock: this.clock, log }),
      revocations: new WatchSource([]),
      isRevoked: () => false,
      serve: (protocol, accept) => {
        this.served.set(protocol.id, accept as Accept); // links are of the protocol they were opened for
        return { [Symbol.dispose]: () => void this.served.delete(protocol.id) };
      },
      open: async (protocol, other, { signal } = {}) => {
        const target = (): Process | undefined => environment.processOf(other);
        // biome-ignore lint/suspicious/noExplicitAny: a link of the protocol it was opened for
        return (await network.dial(this, target, protocol as Protocol<any>, signal)) as Link<any>;
      },
      connect: async () => peer,
      probe: async () => {},
    };
  }

  /** Does what an operator asks for through diagnostics. */
  async act(action: string, input: unknown): Promise<unknown> {
    return this.#actions.get(action)?.(input);
  }

  /** Runs an external event in this process: now, or once its event loop is resumed. */
  deliver(run: () => void): void {
    if (!this.isAlive) return;
    if (this.#isPaused) this.#inbox.push(run);
    else run();
  }

  /** Waits by the process's own clock. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.after(ms, resolve));
  }

  /** Pauses the event loop. */
  pause(): void {
    this.#isPaused = true;
    this.wasPaused = true;
    this.clock.pause();
  }

  /**
   * Resumes the event loop: first the timers that are due, then the events that arrived meanwhile.
   */
  resume(): void {
    if (!this.#isPaused || !this.isAlive) return;
    this.#isPaused = false;
    this.clock.resume();
    for (const run of this.#inbox.splice(0)) {
      this.clock.soon(() => this.deliver(run));
    }
  }

  /** Ends the process: none of its callbacks run any more. */
  end(): void {
    this.isAlive = false;
    this.#end();
    this.#inbox = [];
    this.clock.pause();
  }
}

/** The tag of a node, by which founders are named. */
export function tagOf(number: number): string {
  return `node-${number}`;
}

/** Members of a group authenticate with the group key, so identities need no secret key. */
function identityOf(peer: PeerId): Identity {
  const none = (): never => {
    throw new Error("a simulated node has no secret key");
  };
  return { peer, sign: none, exportSecretKey: none };
}
