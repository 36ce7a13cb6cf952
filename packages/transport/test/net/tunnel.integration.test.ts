import { expect, onTestFinished, test } from "vitest";
import { TunnelServer } from "../../src/connections/tunnels.ts";
import { composeNode, diagnostics, type TransportFactory } from "../../src/index.ts";
import { type Libp2pTransportOptions, libp2pTransport } from "../../src/libp2p/index.ts";
import { EchoProtocol, echo } from "./echo.ts";

const listen = ["127.0.0.1:0"];

async function start(transport: TransportFactory, openNetwork = true) {
  const services = { echo: echo(), diagnostics: diagnostics({ loopback: true }) };
  const node = await composeNode({ network: "tunnelled", openNetwork, transport, services });
  onTestFinished(() => node.close());
  return node;
}

/** A tool that is connected to a carrier, and a target that only the carrier can dial. */
async function startThree(carrying: TransportFactory = libp2pTransport({ listen })) {
  const carrier = await start(carrying);
  const target = await start(libp2pTransport({ listen }));
  const tool = await start((context) =>
    libp2pTransport({ listen: [] })({ ...context, opensTunnels: true }),
  );
  carrier.echo.context.setAddresses(target.peer, target.addresses);
  tool.echo.context.setAddresses(target.peer, ["127.0.0.1:1"]);
  await tool.echo.context.connect(carrier.addresses[0] ?? "");
  return { carrier, target, tool, open: () => tool.echo.context.open(EchoProtocol, target.peer) };
}

test("the target of a tunnel sees the tool itself, which gets none of the carrier's rights", async () => {
  const { carrier, target, tool, open } = await startThree();
  await open();
  expect(target.connections.value.has(tool.peer)).toBe(true);
  await carrier.diagnostics.inspect(target.peer);
  await expect(tool.diagnostics.inspect(target.peer)).rejects.toMatchObject({
    code: "NOT_ALLOWED",
  });
});

test("a carrier cannot lead a tunnel to another node", async () => {
  const impostor = await start(libp2pTransport({ listen }));
  const { carrier, tool, open } = await startThree(async (context) => {
    const transport = await libp2pTransport({ listen })(context);
    transport.watchReachability = ({ connections, ...ports }) =>
      void new TunnelServer({
        ...ports,
        connections: {
          ...connections,
          open: (protocol) => connections.open(protocol, impostor.peer),
        },
        carriesFor: "members",
        maxBytesPerHour: 1e9,
        accept: () => expect.unreachable(),
      });
    return transport;
  });
  carrier.echo.context.setAddresses(impostor.peer, impostor.addresses);
  await expect(open()).rejects.toMatchObject({ code: "UNAVAILABLE" });
  expect(impostor.connections.value.has(carrier.peer)).toBe(true);
  expect([...tool.connections.value.keys()]).toEqual([carrier.peer]);
});

test.each<[NonNullable<Libp2pTransportOptions["relay"]>, string]>([
  [false, "relay: false"],
  [{ maxBytesPerHour: 1e9 }, "serves only operators"],
])(
  "a node whose option relay is %j refuses a member's tunnel, and says why",
  async (relay, reason) => {
    const { open } = await startThree(libp2pTransport({ listen, relay }));
    await expect(open()).rejects.toThrow(reason);
  },
);

test("a node that is confined to its machine accepts no tunnel, and says why", async () => {
  const { carrier, tool } = await startThree();
  const confined = await start(libp2pTransport({ listen }), false);
  carrier.echo.context.setAddresses(confined.peer, confined.addresses);
  tool.echo.context.setAddresses(confined.peer, ["127.0.0.1:1"]);
  await expect(tool.echo.context.open(EchoProtocol, confined.peer)).rejects.toThrow(
    "only its own machine",
  );
});
