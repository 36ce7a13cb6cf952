import type { LookupFunction } from "node:net";
import type { Transport } from "@libp2p/interface";
import { lookUp } from "../addressing/lookups.ts";

/** Makes a TCP transport look up the names that it dials with {@link lookUp}, as for an address with a peer id. */
export function withQueuedLookups<Components>(
  create: (components: Components) => Transport,
): (components: Components) => Transport {
  return (components) => {
    const transport = create(components);
    const dial: Transport["dial"] = transport.dial.bind(transport);
    transport.dial = (address, options) => {
      if (!address.toString().startsWith("/dns")) return dial(address, options);
      const lookup: LookupFunction = (name, wanted, done) =>
        void lookUp(name, wanted, options.signal).then(
          (found) => {
            const [first] = found;
            if (wanted.all || first === undefined) done(null, found);
            else done(null, first.address, first.family);
          },
          // An aborted dial has destroyed its socket, which ignores the result.
          (error: NodeJS.ErrnoException) => done(error, []),
        );
      // libp2p passes the options of a dial on to `net.connect`.
      return dial(address, Object.assign({ lookup }, options));
    };
    return transport;
  };
}
