import { isBinary, viewBytes } from "mosaik/internal/adapters";
import type { Server } from "socket.io";
import type { EncodedPart } from "./wire.ts";

/** `PacketType.EVENT` of Socket.IO's protocol, the only type that is broadcast. */
export const eventType = 2;

export interface Packet {
  readonly type: number;
  readonly data: unknown[];
  /** The id of the acknowledgement, which the built-in adapter sets. */
  readonly id?: number;
}

/**
 * An event in the form in which clients get it. The server that emits it encodes it once, with its own parser, and the
 * other servers pass it on without decoding it.
 */
export class EncodedEvent implements Packet {
  readonly type: number = eventType;
  readonly parts: EncodedPart[];
  readonly #server: Server;
  #data: unknown[] | undefined;

  constructor(server: Server, parts: EncodedPart[], data?: unknown[]) {
    this.#server = server;
    this.parts = parts;
    this.#data = data;
  }

  static encode(server: Server, namespace: string, data: unknown[]): EncodedEvent {
    const parts = server.encoder.encode({ type: eventType, nsp: namespace, data });
    for (const [index, part] of parts.entries()) if (isBinary(part)) parts[index] = viewBytes(part);
    return new EncodedEvent(server, parts, data);
  }

  /** Only the listeners of `socket.onAnyOutgoing()` read it. */
  get data(): unknown[] {
    if (this.#data === undefined) {
      const decoder = new this.#server._parser.Decoder();
      decoder.on("decoded", (packet) => {
        this.#data = packet.data;
      });
      for (const part of this.parts) decoder.add(part);
    }
    return this.#data ?? [];
  }
}

/** An encoder for the built-in adapter, which takes the parts of an {@link EncodedEvent} as they are. */
export function reusingEncoder({ encoder }: Server) {
  return {
    encode: (packet: Parameters<Server["encoder"]["encode"]>[0]) =>
      packet instanceof EncodedEvent ? packet.parts : encoder.encode(packet),
  };
}
