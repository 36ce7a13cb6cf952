import { defineMessage, type PeerId } from "@mosaik/primitives";
import { Deadline, isId, TokenBucket } from "@mosaik/primitives/internal";
import * as v from "valibot";
import { operating } from "../diagnostics/access.ts";
import { defineProtocol, type Link } from "../protocol.ts";
import { pathOf, type ReachabilityPorts } from "../transport.ts";

/** The limits of tunnels. They are not in `config.ts`, which browsers load. */
export const tunnelLimits = {
  /** The maximum size of the payload of one message, in bytes. */
  chunkBytesMax: 64 * 1024,
  /**
   * How many bytes an end may have sent that the other end has not confirmed, which is all that waits at the
   * carrier. It covers the rate of a backup at a round trip of 150 ms.
   */
  windowBytes: 2 * 1024 * 1024,
  /** How many tunnels one peer may open at a node, which refuses further tunnels. A tool needs one for each node. */
  perPeerMax: 256,
  /** How many it carries for all peers together that are not operators, so that they leave room at the targets. */
  ofMembersMax: 192,
  /** How many bytes may wait in all those tunnels together, because their ends may ignore the window. */
  unreadBytesMax: 32 * 1024 * 1024,
  /** How long a request may take to arrive and be passed on, in milliseconds. It is longer than a dial takes. */
  setUpMs: 10_000,
  /** How long a direct dial may take before a tunnel is tried beside it, in milliseconds. */
  directMs: 500,
  /** How many connected peers are asked, one after another, while they refuse to carry a tunnel. */
  carriersMax: 3,
} as const;

const peerId = v.custom<PeerId>((id) => typeof id === "string" && isId(id));

const tunnelMessage = v.variant("kind", [
  /** The first message to the carrier. */
  v.object({ kind: v.literal("connect"), to: peerId }),
  /** The first message from the carrier to the target. The handshake in the tunnel has to prove `from`. */
  v.object({ kind: v.literal("accept"), from: peerId }),
  v.object({
    kind: v.literal("data"),
    bytes: v.custom<Uint8Array>((it) => it instanceof Uint8Array),
  }),
  /** Allows the other end to send that many more bytes. The first credit comes from the target. */
  v.object({
    kind: v.literal("credit"),
    count: v.pipe(v.number(), v.safeInteger(), v.minValue(1)),
  }),
]);

/** A message of {@link TunnelProtocol}. */
export type TunnelMessage = v.InferOutput<typeof tunnelMessage>;

const reasons = { "not-carried": 100, "not-reached": 101 } as const;

/** The protocol by which a node carries the bytes of a connection between two of its peers. */
export const TunnelProtocol = defineProtocol("tunnel", {
  version: 1,
  message: defineMessage<TunnelMessage>("mosaik/tunnel", {
    maxBytes: tunnelLimits.chunkBytesMax + 64,
    schema: tunnelMessage,
  }),
  reasons,
});

/** One half of a tunnel, between the carrier and one of the ends. */
export type TunnelLink = Link<TunnelMessage, typeof reasons>;

/** Receives what arrives on a {@link TunnelLink} after the first message. */
export type TunnelListener = Pick<
  Parameters<TunnelLink["listen"]>[0],
  "message" | "drained" | "closed"
>;

/** Options of {@link TunnelServer}. */
export interface TunnelServerInit extends Pick<ReachabilityPorts, "connections" | "clock" | "log"> {
  /** Whose tunnels this node carries. */
  readonly carriesFor: "nobody" | "operators" | "members";
  /** How many bytes per hour it carries for all peers together that are not operators. */
  readonly maxBytesPerHour: number;
  /** Takes a tunnel that ends at this node, or closes it. */
  readonly accept: (link: TunnelLink, from: PeerId) => TunnelListener | undefined;
}

/** What any message counts for in addition to its payload, so that empty messages are not free. */
const overheadBytes = 32;

/**
 * Carries tunnels to other nodes, and accepts those that end here, for as long as the node runs.
 * `docs/design/transport.md` explains why libp2p's relay does not do this job.
 */
export class TunnelServer {
  readonly #init: TunnelServerInit;
  readonly #budget: TokenBucket;
  readonly #counts = new Map<PeerId, number>();
  /** The tunnels that this node carries for peers that are not operators. */
  readonly #ofMembers = new Set<TunnelLink>();
  /** For each full link of those tunnels, how many bytes it was given since it last had room. */
  readonly #unread = new Map<TunnelLink, number>();

  constructor(init: TunnelServerInit) {
    this.#init = init;
    const { maxBytesPerHour: burst, clock, connections } = init;
    this.#budget = new TokenBucket({ perSecond: burst / 3_600, burst, nowMs: clock.monotonic() });
    connections.serve(TunnelProtocol, (link) => this.#serve(link));
  }

  #serve(link: TunnelLink): void {
    const { clock, accept } = this.#init;
    const count = this.#count(link.peer, 1);
    const silence = clock.after(tunnelLimits.setUpMs, () => link.close("protocol-violation"));
    let listener: TunnelListener | undefined;
    link.listen({
      message: (message) => {
        if (listener !== undefined) return listener.message(message);
        silence.cancel();
        if (count > tunnelLimits.perPeerMax) link.close("not-carried", "too many tunnels are open");
        else if (message.kind === "connect") listener = this.#carry(link, message.to);
        else if (message.kind === "accept") listener = accept(link, message.from);
        else link.close("protocol-violation");
      },
      drained: () => listener?.drained?.(),
      closed: (reason) => {
        silence.cancel();
        this.#count(link.peer, -1);
        this.#ofMembers.delete(link);
        listener?.closed(reason);
      },
    });
  }

  #count(peer: PeerId, change: number): number {
    const count = (this.#counts.get(peer) ?? 0) + change;
    if (count === 0) this.#counts.delete(peer);
    else this.#counts.set(peer, count);
    return count;
  }

  #carry(near: TunnelLink, target: PeerId): TunnelListener | undefined {
    const { connections, clock, log } = this.#init;
    const { peer } = near;
    const address = connections.connections.value.get(peer)?.address;
    const isDirect = address !== undefined && pathOf(address) !== "relay";
    const refusal = isDirect ? this.#charge(peer, overheadBytes) : "tunnels cannot be chained";
    if (refusal !== undefined) return void near.close("not-carried", refusal);
    if (!this.#isOperator(peer) && this.#ofMembers.add(near).size > tunnelLimits.ofMembersMax)
      return void near.close("not-carried", "too many tunnels are open");

    let passing: TunnelListener | undefined;
    const open = async (): Promise<void> => {
      using deadline = new Deadline(clock, tunnelLimits.setUpMs);
      const far = await connections.open(TunnelProtocol, target, { signal: deadline.signal });
      far.listen(this.#pass(far, near, peer));
      passing = this.#pass(near, far, peer);
      if (near.closed) far.close();
      else far.send({ kind: "accept", from: peer });
    };
    open().catch((error) => {
      log.debug("the target of a tunnel was not reached", { peer, target, error });
      near.close("not-reached");
    });
    return {
      message: (message) => (passing ? passing.message(message) : near.close("protocol-violation")),
      drained: () => passing?.drained?.(),
      closed: (reason) => passing?.closed(reason),
    };
  }

  /**
   * Passes the messages of one half of a tunnel on to the other half. The credit of an end is held back while its link
   * is full, so an honest sender stops after one window, however slow the reader is.
   */
  #pass(from: TunnelLink, to: TunnelLink, peer: PeerId): TunnelListener {
    let heldCredit = 0;
    return {
      message: (message) => {
        const payload = message.kind === "data" ? message.bytes.byteLength : 0;
        if (payload > tunnelLimits.chunkBytesMax) return from.close("protocol-violation");
        const bytes = payload + overheadBytes;
        const reason = this.#charge(peer, bytes) ?? this.#countUnread(peer, to, bytes);
        if (reason !== undefined) {
          this.#init.log.warn("closed the tunnel of a peer to another node", { peer, reason });
          from.close("not-carried", reason);
        } else if (message.kind === "credit" && from.full) heldCredit += message.count;
        else to.send(message);
      },
      drained: () => {
        this.#unread.delete(from);
        const count = Math.min(heldCredit, Number.MAX_SAFE_INTEGER);
        heldCredit = 0;
        if (count > 0) to.send({ kind: "credit", count });
      },
      closed: ({ name, text }) => {
        this.#unread.delete(from);
        if (name === "not-carried") to.close(name, text);
        else to.close();
      },
    };
  }

  /** Counts bytes that have to wait for a link, or returns why they must not. */
  #countUnread(peer: PeerId, to: TunnelLink, bytes: number): string | undefined {
    if (to.closed || !to.full || this.#isOperator(peer)) return undefined;
    this.#unread.set(to, (this.#unread.get(to) ?? 0) + bytes);
    const total = [...this.#unread.values()].reduce((sum, each) => sum + each);
    return total > tunnelLimits.unreadBytesMax ? "too many bytes wait to be read" : undefined;
  }

  #isOperator(peer: PeerId): boolean {
    const { gate } = this.#init.connections;
    return gate.hasOnlySecret || gate.allows({ peer }, operating);
  }

  /** Counts bytes that are carried for a peer, or returns why they must not be. Its rights may change at any time. */
  #charge(peer: PeerId, bytes: number): string | undefined {
    const { carriesFor, clock } = this.#init;
    if (carriesFor === "nobody") return "it has the option `relay: false`";
    if (this.#isOperator(peer)) return undefined;
    if (carriesFor === "operators") return "it is a relay with limits, and serves only operators";
    const nowMs = clock.monotonic();
    if (this.#budget.available(nowMs) < bytes)
      return 'it has reached its limit of bytes for peers without the grant "operate:node"';
    this.#budget.spend(nowMs, bytes);
    return undefined;
  }
}
