import { networkId, silentLogger } from "@mosaik/primitives";
import { ed25519, systemClock, systemRandom } from "@mosaik/primitives/system";
import type { TransportContext } from "../src/transport.ts";

/** What a transport needs to run without a node, in real time and with a new identity. */
export function systemContext(network: string): TransportContext {
  return {
    networkId: networkId(network),
    identity: ed25519.identity(systemRandom.bytes(32)),
    clock: systemClock,
    random: systemRandom,
    log: silentLogger,
  };
}
