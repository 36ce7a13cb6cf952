import { type Clock, defineMessage, type Logger, type PeerId } from "@mosaik/primitives";
import { Deadline, sleep } from "@mosaik/primitives/internal";
import * as v from "valibot";
import { holePunchingLimits as limits } from "../config.ts";
import { defineProtocol, type Link } from "../protocol.ts";
import {
  type Connection,
  pathOf,
  type ReachabilityPorts,
  type SimultaneousDial,
} from "../transport.ts";
import { replyOf } from "./reply.ts";

type PunchMessage =
  /** The addresses at which the sender appears to others. The initiator sends its own first. */
  | { readonly kind: "addresses"; readonly addresses: readonly string[] }
  /**
   * The initiator dials at the moment when this message arrives, so the receiver must dial at once.
   */
  | { readonly kind: "dial" };

/** The protocol by which two nodes behind NATs agree on a moment to dial each other. */
export const PunchProtocol = defineProtocol<PunchMessage>("punch", {
  version: 1,
  runOnLimitedConnection: true,
  message: defineMessage<PunchMessage>("mosaik/punch", {
    maxBytes: 4 * 1024,
    schema: v.variant("kind", [
      v.object({
        kind: v.literal("addresses"),
        addresses: v.pipe(v.array(v.pipe(v.string(), v.maxLength(128))), v.maxLength(8)),
      }),
      v.object({ kind: v.literal("dial") }),
    ]),
  }),
});

/** Options of {@link HolePunching}. */
export interface HolePunchingInit {
  readonly connections: ReachabilityPorts["connections"];
  readonly clock: Clock;
  readonly log: Logger;
  /** The public addresses of this node, by the connected peer that has observed each of them. */
  readonly seenAt: ReadonlyMap<PeerId, string>;
  /** Dials once, and throws if that fails. */
  readonly dial: (target: SimultaneousDial, signal: AbortSignal) => Promise<Connection | undefined>;
}

/**
 * Connects two nodes behind NATs directly, like DCUtR in libp2p. They agree through a relay to dial
 * each other at the same moment, each from the port that its NAT has shown to a public node. Each
 * NAT then takes the incoming dial for the answer to the outgoing dial. This fails with symmetric
 * NATs, which give each connection a different port.
 */
export class HolePunching implements Disposable {
  readonly #init: HolePunchingInit;
  readonly #serving: Disposable;
  readonly #answering = new Set<PeerId>();
  /** The addresses of the newest punched connections, by peer. Each punch forgets the peers that have left. */
  readonly #opened = new Map<PeerId, string>();

  constructor(init: HolePunchingInit) {
    this.#init = init;
    this.#serving = init.connections.serve(PunchProtocol, (link) => this.#serve(link));
  }

  [Symbol.dispose](): void {
    this.#serving[Symbol.dispose]();
  }

  /**
   * True for the address of a connection that was made by hole punching. Other nodes cannot dial
   * such an address.
   */
  hasOpened(address: string): boolean {
    return [...this.#opened.values()].includes(address);
  }

  /** See `ReachabilityWatch.punch`. The end that has dialled the relayed connection begins. */
  async connect(peer: PeerId): Promise<Connection | undefined> {
    const { connections, seenAt, clock, log } = this.#init;
    for (const punched of this.#opened.keys()) {
      if (!connections.connections.value.has(punched)) this.#opened.delete(punched);
    }
    const relayed = connections.connections.value.get(peer);
    const isMine = relayed?.direction === "outbound" && pathOf(relayed.address) === "relay";
    if (!isMine || seenAt.size === 0) return undefined;
    using deadline = new Deadline(clock, limits.totalMs);
    let link: Link<PunchMessage> | undefined;
    try {
      link = await connections.open(PunchProtocol, peer, { signal: deadline.signal });
      return await this.#lead(link, deadline.signal);
    } catch (error) {
      log.debug("hole punching failed: the peer is reached through a relay", { peer, error });
      return undefined;
    } finally {
      link?.close();
    }
  }

  /** Exchanges addresses and dials, until a dial succeeds. */
  async #lead(link: Link<PunchMessage>, signal: AbortSignal): Promise<Connection | undefined> {
    const { clock, seenAt } = this.#init;
    const { peer } = link;
    const own = [...seenAt];
    const sentAt = clock.monotonic();
    const addresses = own.map(([, address]) => address);
    const answer = await replyOf(link, { kind: "addresses", addresses }, signal);
    const roundTripMs = clock.monotonic() - sentAt;
    const pair = answer.kind === "addresses" ? pairOf(own, answer.addresses) : undefined;
    if (pair === undefined) return undefined;
    this.#opened.set(peer, pair.address);
    for (let dials = 1; dials <= limits.dialsMax && !signal.aborted; dials++) {
      link.send({ kind: "dial" });
      await sleep(clock, roundTripMs / 2);
      const connection = await this.#dial({ peer, ...pair, isInitiator: true }, signal);
      if (connection !== undefined) return connection;
    }
    this.#opened.delete(peer);
    return undefined;
  }

  /** Dials once. Returns `undefined` if that fails. */
  async #dial(target: SimultaneousDial, signal: AbortSignal): Promise<Connection | undefined> {
    const { clock, log, dial } = this.#init;
    using deadline = new Deadline(clock, limits.dialMs, { signal });
    try {
      return await dial(target, deadline.signal);
    } catch (error) {
      log.debug("a simultaneous dial failed", { ...target, error });
      return undefined;
    }
  }

  #serve(link: Link<PunchMessage>): void {
    const { peer } = link;
    const { seenAt } = this.#init;
    if (this.#answering.has(peer) || this.#answering.size >= limits.peersMax) {
      return link.close("overloaded");
    }
    this.#answering.add(peer);
    let pair: Pair | undefined;
    let dialling = new AbortController();
    let dials = 0;
    link.listen({
      message: (message) => {
        if (message.kind === "addresses") {
          pair = pairOf([...seenAt], message.addresses);
          const address = pair && seenAt.get(pair.seenBy);
          link.send({ kind: "addresses", addresses: address === undefined ? [] : [address] });
        } else if (pair === undefined || ++dials > limits.dialsMax) {
          link.close("protocol-violation"); // it could have this node dial others without an end
        } else {
          dialling.abort(new Error("the other end dials again"));
          dialling = new AbortController();
          void this.#dial({ peer, ...pair, isInitiator: false }, dialling.signal);
        }
      },
      closed: () => void this.#answering.delete(peer), // the connection may not be complete at this end yet
    });
  }
}

type Pair = Pick<SimultaneousDial, "address" | "seenBy">;

/**
 * Finds the first address of the other node that has the same IP family as one of ours, and the
 * peer that has observed our address.
 */
function pairOf(
  own: readonly (readonly [PeerId, string])[],
  theirs: readonly string[],
): Pair | undefined {
  for (const address of theirs) {
    const found = own.find(([, seenAt]) => familyOf(seenAt) === familyOf(address));
    if (found !== undefined) return { address, seenBy: found[0] };
  }
  return undefined;
}

const familyOf = (address: string): string | undefined => address.split("/")[1];
