import type { Discovery, PeerInfo } from "@mosaik/discovery";
import type { Functions } from "@mosaik/functions";
import { MosaikError } from "@mosaik/primitives";
import { abortable, checkDefinition, checkOptions, waitOptions } from "@mosaik/primitives/internal";
import type { Streams } from "@mosaik/streams";
import type { Right, ServiceContext, ServiceFactory } from "@mosaik/transport";
import { version } from "../version.ts";
import type { ZoneDefinition } from "./define-zone.ts";
import { Zone } from "./zone.ts";

/**
 * Creates the zones service. Add it to the `services` of a node to get `node.zones`.
 *
 * @example
 * ```ts
 * const node = await createNode({ network: "bank", services: { zones: zones() } });
 * ```
 */
export function zones(options?: Record<string, never>): ServiceFactory<Zones, ZoneServices> {
  checkOptions("zones()", options, {});
  return {
    package: { name: "mosaik", version },
    dependencies: ["discovery", "streams", "functions"],
    create: (context, services) => new Zones(context, services),
  };
}

/** The services that zones depend on. A node from `createNode` has all of them. */
export interface ZoneServices {
  readonly discovery: Discovery;
  readonly streams: Streams;
  readonly functions: Functions;
}

/** Joins zones. Available as `node.zones` on a node that has the {@link zones} service. */
export class Zones {
  readonly #context: ServiceContext;
  readonly #services: ZoneServices;
  readonly #closing = new AbortController();

  /** @internal */
  constructor(context: ServiceContext, services: ZoneServices) {
    this.#context = context;
    this.#services = services;
  }

  /**
   * Joins a zone. Resolves once the zone's `join` rule admits this node, which needs no other
   * member. Until then, the call keeps waiting and logs the reason. Peers check the rules for
   * themselves, for as long as they exchange items or calls with this node.
   *
   * @throws `CLOSED` if the node is closed, or closes first.
   * @throws The reason of `signal` if it aborts.
   * @example
   * ```ts
   * const zone = await trader.zones.join(Trading, { signal: AbortSignal.timeout(10_000) });
   * ```
   */
  async join(
    definition: ZoneDefinition,
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<Zone> {
    checkOptions("zones.join()", options, waitOptions);
    const { signal } = options;
    checkDefinition(definition, "defineZone");
    signal?.throwIfAborted();
    this.#closing.signal.throwIfAborted();
    await this.#untilAdmitted(definition, signal);
    return new Zone(definition, this.#services);
  }

  /** @internal Rejects the calls of {@link Zones.join} that are still waiting. Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort(new MosaikError("CLOSED", "the zones service is closed"));
  }

  async #untilAdmitted({ name, rules }: ZoneDefinition, signal?: AbortSignal): Promise<void> {
    const { gate, log } = this.#context;
    const { catalog } = this.#services.discovery;
    const membership: Right<PeerInfo> = {
      rule: rules.join,
      log: { error: (message, facts) => log.error(message, { zone: name, ...facts }) },
    };
    const admitted = Promise.withResolvers<void>();
    let isRefusalLogged = false;
    const review = (): void => {
      const me = { ...catalog.value.me, rttMs: 0 };
      if (gate.allows(me, membership, "new")) return admitted.resolve();
      if (isRefusalLogged || gate.pending(me, membership, "new") !== undefined) return;
      isRefusalLogged = true;
      log.warn(
        "the zone does not admit this node: give it the tags or the ticket that `join` of the zone asks for",
        { zone: name },
      );
    };
    const subscriptions = [gate.onReview(review), catalog.subscribe(review)];
    try {
      review();
      const signals = [this.#closing.signal, ...(signal ? [signal] : [])];
      await abortable(admitted.promise, AbortSignal.any(signals));
    } finally {
      for (const subscription of subscriptions) subscription[Symbol.dispose]();
    }
  }
}
