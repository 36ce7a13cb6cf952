import type { Connection, Stream } from "@libp2p/interface";
import { channelsBeforeAdmissionMax, receivedBeforeAdmissionMax } from "../options.ts";
import { privateFields } from "../private-fields.ts";

/** Fields of libp2p's connection that its types do not show. */
interface ConnectionFields {
  readonly muxer: {
    /**
     * Returns true if the data is no longer needed. Everything that the connection receives must
     * pass through it.
     */
    onData(data: { readonly byteLength: number }): unknown;
    addEventListener(type: "stream", listener: (event: CustomEvent<Stream>) => void): void;
    removeEventListener(type: "stream", listener: (event: CustomEvent<Stream>) => void): void;
  };
  readonly onIncomingStream: (event: CustomEvent<Stream>) => void;
  components: { readonly registrar: { getProtocols(): string[] } };
}

/**
 * Limits what a peer can do on a new connection until it is admitted. Returns a function that lifts
 * the limits.
 *
 * - A peer that has connected to this node can open channels of the `open` protocols. For any other
 *   protocol it gets the same answer, whether or not this node speaks that protocol.
 * - If this node has dialled the peer, the peer's channels wait without an answer, because the peer
 *   may have admitted this node first.
 * - The peer can open and send no more than a handshake needs, so thousands of connections take
 *   little memory.
 *
 * @throws `INCOMPATIBLE` if the connection lacks a field that the limits are patched into.
 */
export function limitBeforeAdmission(connection: Connection, open: readonly string[]): () => void {
  const fields = privateFields<ConnectionFields>("connection", connection, {
    "muxer.onData": "function",
    onIncomingStream: "function",
    "components.registrar.getProtocols": "function",
  });
  const { muxer, onIncomingStream, components } = fields;
  const { onData } = muxer;
  let bytes = 0;
  muxer.onData = (data) => {
    bytes += data.byteLength;
    if (bytes <= receivedBeforeAdmissionMax) return onData.call(muxer, data);
    connection.abort(new Error("the peer sent too much before its admission"));
    return false;
  };
  const waiting: CustomEvent<Stream>[] = [];
  let channels = 0;
  const opened = (event: CustomEvent<Stream>): void => {
    channels += 1;
    if (channels > channelsBeforeAdmissionMax) {
      event.detail.abort(new Error("the peer opened too many channels before its admission"));
    } else if (connection.direction === "inbound") onIncomingStream(event);
    else waiting.push(event);
  };
  muxer.removeEventListener("stream", onIncomingStream);
  muxer.addEventListener("stream", opened);
  const registrar = Object.create(components.registrar, {
    getProtocols: { value: () => [...open] },
  });
  fields.components = Object.create(components, { registrar: { value: registrar } });
  return () => {
    muxer.onData = onData;
    muxer.removeEventListener("stream", opened);
    muxer.addEventListener("stream", onIncomingStream);
    fields.components = components;
    for (const event of waiting.splice(0)) onIncomingStream(event);
  };
}
