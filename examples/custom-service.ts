// A custom service consists of a protocol and a factory, and becomes a property of the node.
import type { PeerId } from "mosaik";
import {
  composeNode,
  defineMessage,
  defineProtocol,
  diagnostics,
  libp2pTransport,
  type ServiceFactory,
} from "mosaik/advanced";
import * as v from "valibot";

const EchoProtocol = defineProtocol("example/echo", {
  version: 1,
  message: defineMessage("example/echo", { maxBytes: 1024, schema: v.string() }),
});

/** What the application sees as `node.echo`. The service also has a `close`, which the node calls. */
interface Echo {
  /** Connects to the peer at an address and returns its id. */
  find(address: string): Promise<PeerId>;
  /** Sends a text to a peer and returns its answer. */
  shout(peer: PeerId, text: string): Promise<string>;
}

/** Answers every text with the same text, louder. */
const echo: ServiceFactory<Echo> = {
  dependencies: [],
  create(context) {
    const serving = context.serve(EchoProtocol, (link) => {
      link.listen({ message: (text) => link.send(`${text.toUpperCase()}!`), closed: () => {} });
    });
    return {
      find: (address) => context.connect(address),
      async shout(peer, text) {
        const link = await context.open(EchoProtocol, peer);
        return new Promise((resolve, reject) => {
          link.listen({
            message: (answer) => {
              resolve(answer);
              link.close();
            },
            closed: (reason) => reject(new Error(`closed: ${reason.name}`)),
          });
          link.send(text);
        });
      },
      close: async () => serving[Symbol.dispose](),
    };
  },
};

const start = () =>
  composeNode({
    network: "custom-service",
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    services: { diagnostics: diagnostics(), echo },
  });

const ada = await start();
const ben = await start();
const [address = ""] = ada.addresses;
console.log(await ben.echo.shout(await ben.echo.find(address), "hello"));
await ben.close();
await ada.close();
