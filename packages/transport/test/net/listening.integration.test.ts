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

it.each<readonly [string, Libp2pTransportOptions, string | undefined, boolean, RegExp | undefined]>(
  [
    [
      "this machine only without a secret, and says so",
      {},
      undefined,
      true,
      /only programs on this machine/,
    ],
    ["all interfaces with a secret", {}, secret, false, undefined],
    [
      "all interfaces without a secret if told so, and warns",
      { listen: ["0.0.0.0:0"] },
      undefined,
      false,
      /anyone/,
    ],
    [
      "one outward address without a secret if told so, and warns",
      { listen: [`${outward?.address ?? "0.0.0.0"}:0`] },
      undefined,
      false,
      /anyone/,
    ],
    ["what it was told", { listen: ["127.0.0.1:0"] }, undefined, true, undefined],
  ],
)("a node listens on %s", async (_, options, given, isLocal, warning) => {
  const warnings: string[] = [];
  const log = { ...silentLogger, child: () => log, warn: (text: string) => warnings.push(text) };
  const transport: ReturnType<typeof libp2pTransport> = (context) => {
    const settings = libp2pTransport(options);
    return settings({ ...context, log });
  };
  const node = await createEchoNode({ transport, ...(given && { secret: given }) });
  const others = node.addresses.filter((address) => !address.startsWith("/ip4/127."));
  expect(others.length === 0).toBe(isLocal);
  expect(warnings).toEqual(warning === undefined ? [] : [expect.stringMatching(warning)]);
  await node.close();
});

it("a worker of node:cluster has ports of its own", () => {
  const program = join(import.meta.dirname, "cluster-workers.ts");
  const printed = execFileSync(process.execPath, ["--conditions=mosaik-source", program]);
  const ports: string[][] = JSON.parse(printed.toString());
  expect(new Set(ports.flat()).size).toBe(6);
});
