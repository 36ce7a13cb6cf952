import type { Discovery } from "@mosaik/discovery";
import type { PeerId } from "@mosaik/primitives";
import { backoffMs, sleep } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { failedDials, formatAddress, wasRefused } from "@mosaik/transport/internal";
import { addressProbes } from "../../config.ts";
import type { LeaseTimers } from "./lease-timers.ts";

/** What a data node knows about the addresses of one worker process. */
interface ProbedWorker {
  readonly peer: PeerId;
  /** The IP address from which it was connected when it took its lease. */
  readonly sourceHost: string | undefined;
  /** Its announced TCP addresses, in the form of `formatAddress`. */
  probes: ReadonlyMap<string, AddressProbe>;
}

interface AddressProbe {
  /** `foreign`: the address has refused, although the worker was alive afterwards. */
  state: "unknown" | "own" | "foreign";
  failures: number;
  /** The earliest time of the next attempt, on the monotonic clock. */
  nextMs: number;
}

/**
 * Finds out which announced addresses lead from this data node to a worker, by dialling them while the worker lives.
 * The loopback or private address of a worker elsewhere leads to another machine, whose refusal says nothing about the
 * worker. Followers dial too, because a worker may die together with the leader.
 */
export class WorkerAddresses implements Disposable {
  readonly #context: ServiceContext;
  readonly #catalog: Discovery["catalog"];
  /** By the id of the holder, because the next process of a peer may run on another machine. */
  readonly #workers = new Map<string, ProbedWorker>();
  readonly #subscriptions: readonly Disposable[];

  constructor(context: ServiceContext, catalog: Discovery["catalog"], leases: LeaseTimers) {
    this.#context = context;
    this.#catalog = catalog;
    this.#subscriptions = [
      leases.followWorkers((holder, peer) => this.#follow(holder, peer)),
      catalog.subscribe(() => {
        for (const worker of this.#workers.values())
          if (worker.probes.size === 0) this.#review(worker);
      }),
    ];
  }

  /** Whether a dial was refused at an address of the worker itself, and none of its other addresses was silent. */
  hasRefused(holder: string, error: unknown): boolean {
    const refusals = failedDials(error).filter(({ outcome }) => outcome === "refused");
    return wasRefused(error) && refusals.some(({ address }) => this.#isOwn(holder, address));
  }

  [Symbol.dispose](): void {
    for (const subscription of this.#subscriptions) subscription[Symbol.dispose]();
  }

  #isOwn(holder: string, address: string): boolean {
    // In a simulated network, an address means the same to all nodes.
    if (address.startsWith("/memory/")) return true;
    const worker = this.#workers.get(holder);
    const state = worker?.probes.get(formatAddress(address))?.state;
    // A job may crash a new worker before it has answered. Until then, the origin of its connection decides.
    return state === "own" || (state === "unknown" && tcpHostOf(address) === worker?.sourceHost);
  }

  #follow(holder: string, peer: PeerId | undefined): void {
    if (peer === undefined || peer === this.#context.peer) return void this.#workers.delete(holder);
    const worker = this.#workers.get(holder) ?? {
      peer,
      sourceHost: tcpHostOf(this.#context.connections.value.get(peer)?.address ?? ""),
      probes: new Map(),
    };
    this.#workers.set(holder, worker);
    this.#review(worker);
  }

  /** Starts the probes that are due. Each renewal leads here, so retries need no timer. */
  #review(worker: ProbedWorker): void {
    const entry = this.#catalog.value.peers.get(worker.peer);
    if (entry === undefined) return;
    const nowMs = this.#context.clock.monotonic();
    const probes = new Map<string, AddressProbe>();
    for (const address of entry.addresses) {
      if (tcpHostOf(address) === undefined) continue;
      // A NAT or a proxy answers there, and may refuse while the worker lives.
      if (entry.learned?.includes(address)) continue;
      const name = formatAddress(address);
      const probe = worker.probes.get(name) ?? { state: "unknown", failures: 0, nextMs: nowMs };
      probes.set(name, probe);
      if (probe.state !== "own" && probe.nextMs <= nowMs)
        void this.#probe(worker.peer, address, probe);
    }
    worker.probes = probes;
  }

  async #probe(peer: PeerId, address: string, probe: AddressProbe): Promise<void> {
    const { clock, connections, random, signal } = this.#context;
    probe.nextMs = Number.POSITIVE_INFINITY;
    try {
      await this.#context.probe(peer, address);
      probe.state = "own";
    } catch (error) {
      // The refusal of a worker that has just died may overtake the end of its connection.
      await sleep(clock, addressProbes.settleMs, signal).catch(() => {});
      if (wasRefused(error) && connections.value.has(peer)) probe.state = "foreign";
      probe.nextMs = clock.monotonic() + backoffMs(addressProbes.retry, ++probe.failures, random);
    }
  }
}

/** The host of a plain TCP address. A relay refuses only for itself, and a WebSocket hides why it has failed. */
function tcpHostOf(address: string): string | undefined {
  return /^\/(?:ip[46]|dns[46]?)\/([^/]+)\/tcp\/\d+(?:\/p2p\/\w+)?$/.exec(address)?.[1];
}
