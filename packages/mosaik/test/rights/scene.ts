import { networkId, type PeerId, silentLogger } from "@mosaik/primitives";
import { clampedDate } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import { World } from "@mosaik/testing";
import type {
  Grant,
  ServiceContext,
  ServiceFactory,
  TicketLimits,
  TicketRule,
} from "@mosaik/transport";
import { signRevocation, ticketId } from "@mosaik/transport/internal";
import { createMemoryNetwork } from "@mosaik/transport/memory";
import { createNode, type NodeOptions } from "../../src/index.ts";
import { zones } from "../../src/zones/zones.ts";

/**
 * What a ticket says. Tickets are plain JSON here, because JWTs are verified on a thread pool, which virtual time cannot
 * wait for. `jwtTickets()` has its own tests.
 */
export interface Claims {
  /** `join` admits a peer and carries its grants. */
  readonly class: string;
  readonly grants?: readonly Grant[];
  readonly limits?: TicketLimits;
  /** Default: it does not expire. */
  readonly expiresAt?: number;
}

/** A rule that asks for a ticket of a class. Like `jwtTickets()`, it answers asynchronously. */
function holds(wanted: string): TicketRule {
  return async ({ peer, tickets }, now) => {
    const valid = tickets.flatMap((ticket) => {
      const claims: Claims & { readonly peer: PeerId } = JSON.parse(ticket);
      const { expiresAt: until = Number.POSITIVE_INFINITY, grants = [] } = claims;
      const isValid = claims.peer === peer && claims.class === wanted && now < until;
      return isValid ? [{ ticket, until: clampedDate(until), grants, limits: claims.limits }] : [];
    });
    return {
      until: new Date(Math.max(0, ...valid.map(({ until }) => until.getTime()))),
      grants: valid,
    };
  };
}

/** The rule for the definitions of rows. Trusted nodes and the rightful visitor have a ticket for it. */
export const insiders: TicketRule = holds("insider");

/** Exposes the context of a node, with which a row can open links and send what it likes. */
const raw: ServiceFactory<ServiceContext & { close(): Promise<void> }> = {
  dependencies: [],
  create: (context) => ({ ...context, close: async () => {} }),
};

function createSceneNode(options: NodeOptions) {
  return createNode({ ...options, services: { zones: zones(), raw } });
}

/** A node with all services, and its context as `raw`. */
export type SceneNode = Awaited<ReturnType<typeof createSceneNode>>;

const network = "rights";
const authority = ed25519.identity(new Uint8Array(32).fill(1));

/** A network that asks for tickets, in virtual time. Use it inside `world.settle()`. */
export class Scene {
  readonly world = new World({ seed: 1 });
  readonly clock = this.world.clock();
  readonly network = createMemoryNetwork({
    clock: this.clock,
    random: this.world.random("network"),
    latencyMs: [1, 2],
  });
  /** The trusted nodes. The first one is the seed of all others, and is told of revocations. */
  readonly trusted: SceneNode[] = [];
  readonly #nodes: SceneNode[] = [];
  #keys = 0;
  #tickets = 0;

  /** Starts a node that checks tickets. It has every right, unless `tickets` says otherwise. */
  async start(
    options: Partial<NodeOptions> = {},
    tickets: readonly Claims[] = [{ class: "join", grants: ["*"] }, { class: "insider" }],
  ): Promise<SceneNode> {
    const checks = { admit: holds("join"), authorities: [authority.peer] };
    const node = await this.visit(tickets, { ...checks, ...options });
    this.trusted.push(node);
    return node;
  }

  /**
   * Starts a node that checks nothing: it has no `admit` and obeys no authority. Its tickets are in `raw.tickets`, in
   * the order of the claims.
   */
  async visit(tickets: readonly Claims[], options: Partial<NodeOptions> = {}): Promise<SceneNode> {
    const random = this.world.random(`node ${this.#keys++}`);
    const secretKey = options.secretKey ?? random.bytes(32);
    const { peer } = ed25519.identity(secretKey);
    const node = await createSceneNode({
      network,
      secretKey,
      seeds: this.trusted[0]?.addresses ?? [],
      tickets: tickets.map((claims) => this.ticket(peer, claims)),
      transport: this.network.transport(),
      log: silentLogger,
      ...options,
      tuning: { ...options.tuning, system: { clock: this.world.clock(), random } },
    });
    this.#nodes.push(node);
    return node;
  }

  /** Issues a ticket. */
  ticket(peer: PeerId, claims: Claims): string {
    return JSON.stringify({ peer, serial: this.#tickets++, ...claims });
  }

  /** Signs the ban of a peer or the revocation of a ticket, for a day. */
  revocation(what: { readonly peer: PeerId } | { readonly ticket: string }): string {
    const subject =
      "peer" in what
        ? ({ kind: "peer", id: what.peer } as const)
        : ({ kind: "ticket", id: ticketId(what.ticket) } as const);
    const at = this.clock.now();
    const terms = { network: networkId(network), at, until: at + 86_400_000, isLifted: false };
    return signRevocation({ ...subject, ...terms }, authority);
  }

  /** Bans a peer or revokes a ticket at the first trusted node, which passes it on. */
  revoke(what: Parameters<Scene["revocation"]>[0]): void {
    void this.trusted[0]?.revoke(this.revocation(what));
  }

  /** True if a fact holds within some virtual milliseconds. */
  async comesTrue(fact: () => boolean, withinMs = 3_000): Promise<boolean> {
    const endsAt = this.clock.monotonic() + withinMs;
    while (!fact() && this.clock.monotonic() < endsAt) await this.world.sleep(20);
    return fact();
  }

  /** Runs a test in virtual time, and closes all nodes after it. */
  async play<Result>(test: () => Promise<Result>): Promise<Result> {
    const withinMs = 3_600_000;
    try {
      return await this.world.settle(test(), { withinMs });
    } finally {
      await this.world.settle(Promise.all(this.#nodes.map((node) => node.close())), { withinMs });
    }
  }
}
