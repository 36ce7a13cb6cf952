import type { Discovery } from "@mosaik/discovery";
import { every, sample } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { dataNodesOffering } from "../../client/data-nodes.ts";
import { nodesOffering, spaceOffer } from "../../client/offers.ts";
import { placement } from "../../config.ts";
import { statusOf } from "../data-node/other-keyspaces.ts";
import type { LocalReplica, LocalReplicas } from "./replicas.ts";

/** What {@link Readiness} needs of its data node. */
export interface ReadinessInit {
  readonly context: ServiceContext;
  readonly discovery: Discovery;
  readonly spaces: readonly string[];
  readonly replicas: Pick<LocalReplicas, "held" | "stateOf" | "isNew">;
  /** Called when a space has been reached. */
  readonly changed: () => void;
}

/**
 * Decides whether a data node passes its readiness probe. Each replica that it holds must be ready. For any other space
 * it is a client, and only has to have reached that space. A replica that is being copied to or removed from this data
 * node counts as not held, so moving replicas never fails a probe.
 *
 * A data node that has never been ready also waits until each space is intact, whether it holds that space or not. It
 * may be replacing a data node that lost its disk, and an orchestrator that saw it ready would stop the next data node
 * too early. No data node waits for the readiness of another, so new data nodes cannot block each other.
 */
export class Readiness implements Disposable {
  readonly #init: ReadinessInit;
  /** The spaces that have been ready here, or have answered from elsewhere. */
  readonly #reached = new Set<string>();
  /** The spaces that have been intact at some time since this data node started. */
  readonly #intact = new Set<string>();
  readonly #asking = new Set<string>();
  readonly #closing = new AbortController();
  readonly #stopAsking: () => void;

  constructor(init: ReadinessInit) {
    this.#init = init;
    this.#stopAsking = every(init.context.clock, placement.idleRoundMs, () => this.review());
  }

  /** The first space that keeps the data node from being ready. */
  get unready(): string | undefined {
    const { spaces, replicas } = this.#init;
    const listed = spaces.filter((space) => replicas.stateOf(space) !== "retired");
    // A rolling restart that adds a space must get past its first node, because the space starts only with the others.
    const started = listed.filter((space) => !this.#lacksFounders(space));
    return (started.length > 0 ? started : listed).find((space) => !this.#isReady(space));
  }

  /** Notes the spaces that the planner has found intact, in reports that are newer than this data node's start. */
  noteIntact(spaces: readonly string[]): void {
    for (const space of this.#init.spaces) if (spaces.includes(space)) this.#intact.add(space);
  }

  /** Call it whenever a replica has changed. */
  review(): void {
    const { spaces, replicas } = this.#init;
    for (const space of spaces) {
      if (this.#reached.has(space)) continue;
      if (replicas.held.get(space)?.running.ready) this.#reached.add(space);
      else if (this.#isClient(space) && !this.#awaitsHolders(space) && !this.#asking.has(space))
        void this.#ask(space);
    }
  }

  [Symbol.dispose](): void {
    this.#stopAsking();
    this.#closing.abort();
  }

  #awaitsHolders(space: string): boolean {
    return this.#init.replicas.isNew && !this.#intact.has(space);
  }

  #isReady(space: string): boolean {
    if (this.#awaitsHolders(space)) return false;
    if (this.#init.replicas.held.get(space)?.running.ready) return true;
    return this.#reached.has(space) && this.#isClient(space);
  }

  #isClient(space: string): boolean {
    const replica = this.#init.replicas.held.get(space);
    return replica === undefined || isArriving(replica) || this.#hasLeft(space, replica);
  }

  /**
   * True if this replica has been removed from its group. A new member also replays old configurations that do not list
   * it, but it has a leader while it does so.
   */
  #hasLeft(space: string, { running: { group } }: LocalReplica): boolean {
    const { members, leader } = group.overview.value;
    if (members.length === 0 || members.some(({ id }) => id === group.me)) return false;
    return leader === undefined || this.#reached.has(space);
  }

  #lacksFounders(space: string): boolean {
    const { discovery, replicas } = this.#init;
    const replica = replicas.held.get(space);
    const state = replicas.stateOf(space);
    if (state === "founded") return false;
    if (replica !== undefined) return state === "founding" || replica.running.lacksFounders;
    return (
      state === "founding" || nodesOffering(discovery.catalog.value, spaceOffer(space)).length === 0
    );
  }

  async #ask(space: string): Promise<void> {
    const { context, discovery, changed } = this.#init;
    const others = dataNodesOffering(context, discovery, spaceOffer(space)).filter(
      (peer) => peer !== context.peer,
    );
    const [peer] = sample(context.random, others, 1);
    if (peer === undefined || this.#closing.signal.aborted) return;
    this.#asking.add(space);
    const status = await statusOf(context, space, peer, this.#closing.signal);
    this.#asking.delete(space);
    if (status === undefined || status.problem !== undefined) return;
    this.#reached.add(space);
    changed();
  }
}

function isArriving({ isCopy, running }: LocalReplica): boolean {
  return isCopy && !running.hasBeenReady;
}
