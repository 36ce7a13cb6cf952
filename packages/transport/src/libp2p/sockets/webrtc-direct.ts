import { start, stop, type Transport, type Upgrader } from "@libp2p/interface";
import { MosaikError } from "@mosaik/primitives";
import type { LibNode } from "../node.ts";
import type { Libp2pSettings, WebRtc } from "../options.ts";

type Upgrades = Pick<Upgrader, "createInboundAbortSignal">;

/** The webrtc-direct transport of a node, which is loaded on first use. */
export class WebRtcDirect {
  readonly #node: LibNode;
  readonly #settings: Libp2pSettings;
  #added: Promise<Transport> | undefined;

  constructor(node: LibNode, settings: Libp2pSettings) {
    this.#node = node;
    this.#settings = settings;
  }

  /**
   * Adds the transport to libp2p, once.
   *
   * @throws `UNAVAILABLE` if this node was created without WebRTC.
   */
  async add(): Promise<void> {
    const { webrtc } = this.#settings;
    if (webrtc === undefined) {
      throw new MosaikError(
        "UNAVAILABLE",
        "webrtc-direct needs the option 'webrtc' of libp2pTransport()",
        { detail: "unreachable" },
      );
    }
    this.#added ??= this.#add(webrtc);
    await this.#added;
  }

  async stop(): Promise<void> {
    await stop(await this.#added);
  }

  async #add(webrtc: WebRtc): Promise<Transport> {
    const { components } = this.#node;
    const { direct } = await webrtc.load();
    const upgrader = bounded(components.upgrader, this.#settings.handshakesMax);
    const parts: object = Object.create(components, { upgrader: { value: upgrader } });
    // Both sides of this cast belong to libp2p, whose types we keep out of ours.
    const transport = direct(parts as never) as Transport;
    await start(transport);
    components.transportManager.add(transport);
    return transport;
  }
}

/**
 * Limits the number of unfinished handshakes, because a single UDP packet from anywhere starts a
 * handshake. At the limit, a new handshake aborts the oldest. libp2p requests an abort signal for
 * each handshake.
 */
function bounded(upgrader: Upgrades, handshakesMax: number): Upgrades {
  const running = new Set<AbortController>(); // oldest first
  return {
    createInboundAbortSignal(closed) {
      const handshake = new AbortController();
      const end = (): void => handshake.abort();
      closed.addEventListener("abort", end);
      running.add(handshake);
      for (const oldest of running) {
        if (running.size <= handshakesMax) break;
        running.delete(oldest);
        oldest.abort(new Error("too many handshakes at once"));
      }
      const signal = upgrader.createInboundAbortSignal(handshake.signal);
      const { clear } = signal;
      return Object.assign(signal, {
        clear: (): void => {
          closed.removeEventListener("abort", end);
          running.delete(handshake);
          clear.call(signal);
        },
      });
    },
  };
}
