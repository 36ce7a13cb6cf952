import { connect, type Socket } from "node:net";
import { networkId, silentLogger } from "@mosaik/primitives";
import { systemClock as clock, ed25519, systemRandom } from "@mosaik/primitives/system";
import { ControlProtocol } from "../../src/connections/control-protocol.ts";
import { libp2pTransport } from "../../src/libp2p/index.ts";

/** Strangers that connect to a node from one host, and never complete the handshake. */
export interface Strangers {
  /** Opens connections that send nothing. The node ends most of them. */
  connectSilently(count: number): void;
  /**
   * Opens an encrypted connection, sends the start of a message of `bytes` to the handshake, and opens further channels.
   * Rejects where the node does not take it.
   */
  knock(bytes: number): Promise<void>;
  close(): Promise<void>;
}

/** Creates strangers for a node that listens on this machine. */
export async function createStrangers(addresses: readonly string[]): Promise<Strangers> {
  const port = Number(/tcp\/(\d+)/.exec(addresses[0] ?? "")?.[1]);
  const sockets = new Set<Socket>();
  const { signal } = new AbortController();
  const stranger = await libp2pTransport({ listen: [], tuning: { maxConnections: 100_000 } })({
    networkId: networkId("echo"),
    clock,
    random: systemRandom,
    log: silentLogger,
    identity: ed25519.identity(systemRandom.bytes(32)),
  });
  await stranger.start({ connected: () => {}, opened: () => {}, discovered: () => {} });
  return {
    connectSilently(count) {
      for (let opened = 0; opened < count; opened++) {
        const from = { host: "127.0.0.1", port, localAddress: "127.0.0.66" };
        const socket = connect(from).on("error", () => {});
        sockets.add(socket.once("close", () => sockets.delete(socket)));
      }
    },
    async knock(bytes) {
      const connection = await stranger.dial({ addresses }, { signal });
      const channel = await connection.open(ControlProtocol.id, { signal });
      channel.write(Uint8Array.of(0, bytes >>> 16, bytes >>> 8, bytes));
      channel.write(new Uint8Array(60_000));
      const further = Array.from({ length: 3 }, () =>
        connection.open("/mosaik/other/1", { signal }),
      );
      await Promise.allSettled(further);
    },
    async close() {
      for (const socket of sockets) socket.destroy();
      await stranger.close();
    },
  };
}
