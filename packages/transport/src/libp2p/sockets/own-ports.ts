import type { ListenOptions, Server } from "node:net";
import type { Listener, Transport } from "@libp2p/interface";
import { privateFields } from "../private-fields.ts";

/**
 * Makes a transport listen on ports that it shares with no other process. Otherwise the workers of
 * `node:cluster` share each port, even port 0, and a peer that dials one worker may be connected to
 * any of them.
 */
export function withOwnPorts<Components>(
  create: (components: Components) => Transport,
): (components: Components) => Transport {
  return (components) => {
    const transport = create(components);
    const createListener = transport.createListener.bind(transport);
    transport.createListener = (options) => exclusive(createListener(options));
    return transport;
  };
}

function exclusive(listener: Listener): Listener {
  const { server } = privateFields<{ server: Server }>("listener", listener, {
    "server.listen": "function",
  });
  const listen = server.listen.bind(server) as (
    options: ListenOptions,
    done?: () => void,
  ) => Server;
  const listenAlone: typeof listen = (options, done) =>
    listen({ ...options, exclusive: true }, done);
  server.listen = listenAlone as Server["listen"]; // the only form that libp2p calls
  return listener;
}
