import type { Discovery } from "@mosaik/discovery";
import { isMosaikError, type PeerId } from "@mosaik/primitives";
import { every } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { crashCheck } from "../../config.ts";
import { keyspaceProtocol } from "../../engine/wire.ts";
import type { LeaseTimers, TimedHolder } from "./lease-timers.ts";
import { WorkerAddresses } from "./worker-addresses.ts";

/** The holder of non-exclusive leases, to which the leader has no connection. */
interface SuspectHolder {
  /** Its runs that held leases when the connection was lost. A renewal shows that a run is alive. */
  readonly runs: readonly TimedHolder[];
  /**
   * `closed`: the other end has closed the connection. `silent`: it stopped answering. `former-leader`: its connection
   * was to the former leader.
   */
  readonly cause: "closed" | "silent" | "former-leader";
  /**
   * What the dials have shown. `occupied` means that a dial was not refused, so something may be
   * listening there.
   */
  address: "unknown" | "occupied" | "refusing";
  isDialling: boolean;
  /** Rounds are counted rather than time, so that a leader which was blocked itself first reads what has arrived. */
  rounds: number;
}

/**
 * Lets the leader end the leases of workers whose processes have died, long before those leases run out.
 *
 * The evidence is a refused dial at the worker's own address, and no renewal meanwhile: a living client renews its
 * leases as soon as it has a new link or a new leader. A closed connection is no evidence, because a proxy may have
 * closed it, so a worker that cannot be dialled keeps its leases. Nor is silence, because the machine of a blocked
 * process keeps its connections and accepts new ones.
 *
 * The evidence misleads if a firewall rejects packets there. So it is never used for exclusive leases, whose holders
 * rely on their time. A worker's runs are fenced, so the worst outcome for a worker is a job that runs again.
 */
export class CrashedHolders implements Disposable {
  readonly #context: ServiceContext;
  readonly #space: string;
  readonly #leases: LeaseTimers;
  readonly #addresses: WorkerAddresses;
  readonly #found: () => void;
  readonly #suspects = new Map<PeerId, SuspectHolder>();
  readonly #disconnects: Disposable;
  #stopChecking: (() => void) | undefined;
  #isLeading = false;

  /**
   * @param found - called after the timer of a lease was cut short.
   * @param flushLog - resolves once everything that this data node has proposed so far is applied.
   */
  constructor(
    context: ServiceContext,
    catalog: Discovery["catalog"],
    space: string,
    leases: LeaseTimers,
    found: () => void,
    flushLog: () => Promise<unknown>,
  ) {
    this.#space = space;
    this.#context = context;
    this.#leases = leases;
    this.#addresses = new WorkerAddresses(context, catalog, leases);
    this.#found = found;
    this.#disconnects = context.onDisconnect((peer, { name }) => {
      if (!this.#isLeading) return;
      if (name === "timeout") this.#suspect(peer, "silent");
      if (name !== "lost" && name !== "going-away") return;
      if (leases.nonExclusiveOf(peer).length === 0) return;
      // A renewal that came over the closed connection may still be on its way through the log, and is no sign of life.
      flushLog().then(
        () => this.#isLeading && this.#suspect(peer, "closed"),
        () => {}, // the next leader suspects the worker
      );
    });
  }

  /** Records whether this data node is a leader that serves clients. */
  setLeading(isLeading: boolean): void {
    if (isLeading === this.#isLeading) return;
    this.#isLeading = isLeading;
    if (!isLeading) return this.#stop();
    // A worker may have died together with the former leader, which alone had a connection to it.
    const { peer: me, connections } = this.#context;
    for (const peer of this.#leases.nonExclusiveHolders()) {
      if (peer !== me && !connections.value.has(peer)) this.#suspect(peer, "former-leader");
    }
  }

  [Symbol.dispose](): void {
    this.#disconnects[Symbol.dispose]();
    this.#addresses[Symbol.dispose]();
    this.setLeading(false);
  }

  #suspect(peer: PeerId, cause: SuspectHolder["cause"]): void {
    const runs = this.#leases.nonExclusiveOf(peer);
    if (runs.length === 0) return;
    const suspect: SuspectHolder = {
      runs,
      cause,
      address: "unknown",
      isDialling: false,
      rounds: 0,
    };
    this.#suspects.set(peer, suspect);
    this.#stopChecking ??= every(this.#context.clock, crashCheck.roundMs, () => this.#check());
  }

  #stop(): void {
    this.#suspects.clear();
    this.#stopChecking?.();
    this.#stopChecking = undefined;
  }

  #check(): void {
    for (const [peer, suspect] of this.#suspects) {
      suspect.rounds++;
      const runs = suspect.runs.filter((run) => this.#leases.isLatest(run));
      if (runs.length === 0 || this.#context.connections.value.has(peer)) {
        this.#suspects.delete(peer);
      } else if (suspect.address === "refusing" && suspect.rounds >= crashCheck.rounds) {
        this.#suspects.delete(peer);
        this.#context.log.info("a worker's process has ended, so its jobs run elsewhere", { peer });
        for (const run of runs) this.#leases.cutShort(run);
        this.#found();
      } else if (!suspect.isDialling) void this.#dial(peer, suspect);
    }
    if (this.#suspects.size === 0) this.#stop();
  }

  async #dial(peer: PeerId, suspect: SuspectHolder): Promise<void> {
    suspect.isDialling = true;
    try {
      // Only the connection matters. A client does not even serve this protocol.
      (await this.#context.open(keyspaceProtocol(this.#space), peer)).close();
    } catch (error) {
      const isRefused = suspect.runs.some(({ holder }) =>
        this.#addresses.hasRefused(holder, error),
      );
      if (isMosaikError(error, "UNAVAILABLE", "no-address")) suspect.address = "unknown";
      else if (!isRefused) suspect.address = "occupied";
      else if (suspect.cause !== "silent" || suspect.address === "occupied") {
        // This may be the end of a partition, after which a living worker needs its time to come back.
        if (suspect.address === "occupied") suspect.rounds = 0;
        suspect.address = "refusing";
      } else if (this.#suspects.get(peer) === suspect) {
        // Its connection was never closed, which points to a firewall rather than to the end of its process.
        this.#suspects.delete(peer);
      }
    }
    // An address that has refused needs no further dial.
    suspect.isDialling = suspect.address === "refusing";
  }
}
