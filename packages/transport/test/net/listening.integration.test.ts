import { execFileSync } from "node:child_process";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { silentLogger } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { type Libp2pTransportOptions, libp2pTransport } from "../../src/libp2p/index.ts";
import { createEchoNode } from "./echo.ts";

const outward = Object.values(networkInterfaces())
  .flatMap((addresses) => addresses ?? [])
  .find(({ family, internal }) => family === "IPv4" && !internal);

const secret = "9c41e7a05d3b86f2c0178e5fb6d2a394";

it.each<readonly [string, Libp2pTransportOptions, object, boolean, RegExp | undefined]>([
  [
    "this machine only without a secret, and says so",
    {},
    {},
    true,
    /only programs on this machine/,
  ],
  ["all interfaces with a secret", {}, { secret }, false, undefined],
  ["all interfaces with an admit rule", {}, { admit: () => false }, false, undefined],
  ["all interfaces in an open network", {}, { openNetwork: true }, false, undefined],
  [
    "an outward address in an open network",
    { listen: [`${outward?.address ?? "0.0.0.0"}:0`] },
    { openNetwork: true },
    false,
    undefined,
  ],
  ["what it was told", { listen: ["127.0.0.1:0"] }, {}, true, undefined],
])("a node listens on %s", async (_, options, access, isLocal, warning) => {
  const warnings: string[] = [];
  const log = { ...silentLogger, child: () => log, warn: (text: string) => warnings.push(text) };
  const transport: ReturnType<typeof libp2pTransport> = (context) => {
    const settings = libp2pTransport(options);
    return settings({ ...context, log });
  };
  const node = await createEchoNode({ transport, ...access });
  const others = node.addresses.filter((address) => !address.startsWith("/ip4/127."));
  expect(others.length === 0).toBe(isLocal);
  expect(warnings).toEqual(warning === undefined ? [] : [expect.stringMatching(warning)]);
  await node.close();
});

it.each<Libp2pTransportOptions>([
  { listen: ["0.0.0.0:0"] },
  { listen: ["[::]:0"] },
  { listen: ["192.168.1.2:0"] },
  { listen: ["127.0.0.1:0", "ws://0.0.0.0:0"] },
  { listen: ["/ip4/0.0.0.0/udp/0/webrtc-direct"] },
  { listen: ["ws://127.0.0.1:0"], announce: ["wss://seed.example"] },
  { announce: ["localhost.example:4180"] },
  { listen: [], viaRelays: true },
  { listen: ["ws://127.0.0.1:0"], origins: ["*"] },
])("a node with neither a secret nor an admit rule refuses %j", async (options) => {
  await expect(createEchoNode({ transport: libp2pTransport(options) })).rejects.toMatchObject({
    code: "INVALID_CONFIG",
    message: expect.stringContaining("or set `openNetwork`"),
  });
});

it("a network with a secret cannot be declared open", async () => {
  const starting = createEchoNode({ transport: libp2pTransport(), secret, openNetwork: true });
  await expect(starting).rejects.toThrow("remove `openNetwork`");
});

it("a worker of node:cluster has ports of its own", () => {
  const program = join(import.meta.dirname, "cluster-workers.ts");
  const printed = execFileSync(process.execPath, ["--conditions=mosaik-source", program]);
  const ports: string[][] = JSON.parse(printed.toString());
  expect(new Set(ports.flat()).size).toBe(6);
});

it("a failure to list the interfaces stops only a node that starts to listen on all of them", () => {
  const args = ["--conditions=mosaik-source", join(import.meta.dirname, "without-interfaces.ts")];
  const env = { ...process.env, MOSAIK_MDNS: "45357" };
  const printed = execFileSync(process.execPath, args, { encoding: "utf8", env, timeout: 60_000 });
  expect(JSON.parse(printed)).toEqual({
    warning: expect.stringContaining("keeps its last addresses"),
    refusal: expect.stringMatching(/^LISTEN_FAILED: .*interfaces cannot be listed: listen on one/),
    isKept: true,
    isReached: true,
  });
});
