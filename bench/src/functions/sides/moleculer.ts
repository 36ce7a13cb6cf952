import { ServiceBroker } from "moleculer";
import { type CallSide, checkedPriceOf, type Order } from "../calls.ts";

const brokerOf = (nodeID: string, urls: readonly string[]): ServiceBroker =>
  new ServiceBroker({
    nodeID,
    logger: false,
    requestTimeout: 10_000,
    transporter: { type: "TCP", options: { udpDiscovery: false, urls: urls.join() } },
  });

/** Moleculer over its TCP transporter, defaults: plain TCP, JSON, round robin. */
export const moleculerSide: CallSide = {
  async serve(name) {
    const broker = brokerOf(name, []);
    const quote = ({ params }: { readonly params: Order }) => checkedPriceOf(params);
    broker.createService({ name: "pricing", actions: { quote } });
    await broker.start();
    // The TCP transporter writes its port there, which the types do not say.
    const { port } = broker.registry.nodes.localNode as unknown as { readonly port: number };
    return `127.0.0.1:${port}/${name}`;
  },
  async connect(addresses) {
    const broker = brokerOf("caller", addresses);
    await broker.start();
    await broker.waitForServices("pricing");
    return (order) => broker.call("pricing.quote", order);
  },
};
