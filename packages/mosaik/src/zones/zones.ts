import type { Discovery } from "@mosaik/discovery";
import type { Functions } from "@mosaik/functions";
import { type Digest, decodeId, MosaikError } from "@mosaik/primitives";
import { abortable, checkDefinition, checkOptions, waitOptions } from "@mosaik/primitives/internal";
import type { Streams } from "@mosaik/streams";
import type { Service, ServiceContext, ServiceFactory } from "@mosaik/transport";
import { version } from "../version.ts";
import { joinMessageTimeoutMs, zonesMax } from "./config.ts";
import type { ZoneDefinition } from "./define-zone.ts";
import { ZoneMembership } from "./membership.ts";
import { type ZoneLink, ZoneProtocol } from "./wire.ts";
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
export class Zones implements Service {
  readonly #context: ServiceContext;
  readonly #services: ZoneServices;
  readonly #server: Disposable;
  readonly #memberships = new Map<Digest, ZoneMembership>();
  #isClosed = false;

  constructor(context: ServiceContext, services: ZoneServices) {
    this.#context = context;
    this.#services = services;
    this.#server = context.serve(ZoneProtocol, (link) => this.#accept(link));
  }

  /**
   * Joins a zone. Resolves once this node has the keys, either from a member that admitted it or
   * because it is the first member. If the zone does not admit this node, the call keeps waiting
   * and logs the reason.
   *
   * @throws `RangeError` if the node is already in this zone, or in 64 other zones.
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
    if (this.#isClosed) throw new MosaikError("CLOSED", "the zones service is closed");
    const { id, name } = definition;
    if (this.#memberships.has(id))
      throw new RangeError(`this node is in the zone "${name}" already`);
    if (this.#memberships.size >= zonesMax) {
      throw new RangeError(`this node is in ${zonesMax} zones: leave one first`);
    }
    const membership = new ZoneMembership(definition, this.#context, this.#services.discovery);
    this.#memberships.set(id, membership);
    const leave = (): void => {
      membership.close();
      if (this.#memberships.get(id) === membership) this.#memberships.delete(id);
    };
    try {
      await abortable(membership.joined, signal);
    } catch (error) {
      leave();
      throw error;
    }
    return new Zone(definition, this.#services, membership, leave);
  }

  /** Leaves all zones. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#server[Symbol.dispose]();
    for (const membership of this.#memberships.values()) membership.close();
    this.#memberships.clear();
  }

  /** Waits for the zone that a peer asks for. */
  #accept(link: ZoneLink): void {
    let membership: ZoneMembership | undefined;
    const timer = this.#context.clock.after(joinMessageTimeoutMs, () => link.close("timeout"));
    link.listen({
      message: (message) => {
        timer.cancel();
        if (message.kind !== "join" || membership !== undefined) {
          return link.close("protocol-violation");
        }
        membership = this.#memberships.get(decodeId(message.zone));
        if (membership === undefined) link.close("not-coordinator");
        else void membership.accept(link, message);
      },
      closed: () => {
        timer.cancel();
        membership?.left(link);
      },
    });
  }
}
