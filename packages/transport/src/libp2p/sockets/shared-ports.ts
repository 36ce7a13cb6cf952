import type { Socket } from "node:net";
import type { Connection, Transport } from "@libp2p/interface";
import { privateFields } from "../private-fields.ts";

type Dial = Transport["dial"];
type Upgrader = Parameters<Dial>[1]["upgrader"];

const ports = new WeakMap<Connection, number>();

/** The local port of a connection that {@link withSharedPorts} has made. */
export function sharedPortOf(connection: Connection): number | undefined {
  return ports.get(connection);
}

/**
 * Makes a TCP transport dial other machines from ports that can be reused. Node.js allows that
 * (`SO_REUSEADDR`) only for sockets with a local address. A NAT then gives a second connection the
 * same external port as the first connection.
 */
export function withSharedPorts<Components>(
  create: (components: Components) => Transport,
): (components: Components) => Transport {
  return (components) => {
    const transport = create(components);
    const dial: Dial = transport.dial.bind(transport);
    transport.dial = (address, options) => {
      const localAddress = anyAddressLike(address.toString());
      if (localAddress === undefined) return dial(address, options);
      const upgrader = noting(options.upgrader);
      return dial(address, Object.assign({ localAddress }, options, { upgrader }));
    };
    return transport;
  };
}

/**
 * Returns the wildcard address of the same IP family, or `undefined` for DNS names and for this
 * machine.
 */
function anyAddressLike(address: string): string | undefined {
  if (/^\/(ip4\/127\.|ip6\/::1\/)/.test(address)) return undefined;
  if (address.startsWith("/ip4/")) return "0.0.0.0";
  return address.startsWith("/ip6/") ? "::" : undefined;
}

/**
 * Wraps an upgrader so that it records the local ports of new connections. It also corrects the
 * direction of a connection that was dialled from both ends. libp2p treats such a connection as
 * outbound at both ends, and the two muxers would use the same stream ids.
 */
function noting(upgrader: Upgrader): Upgrader {
  const upgradeOutbound: Upgrader["upgradeOutbound"] = async (plain, options) => {
    if (options.initiator === false) Object.assign(plain, { direction: "inbound" });
    const { socket } = privateFields<{ socket: Socket }>("TCP connection", plain, {
      socket: "object",
    });
    const port = socket.localPort;
    const connection = await upgrader.upgradeOutbound(plain, options);
    if (port !== undefined) ports.set(connection, port);
    return connection;
  };
  return Object.assign(Object.create(upgrader), { upgradeOutbound });
}
