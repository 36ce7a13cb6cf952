import { sleep } from "@mosaik/primitives/internal";
import { World } from "@mosaik/testing";
import { expect, test, vi } from "vitest";
import type { DialTarget } from "../../transport.ts";
import { readOptions } from "../options.ts";
import { Tunnelling, type TunnellingInit } from "./tunnelling.ts";

test.each([
  ["this machine", "10.0.0.1", 0],
  ["another machine", "10.0.0.2", 1],
])("a slow dial to %s (%s) races with %i tunnels", async (_, host, tunnels) => {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  const carrier = { address: "/ip4/10.0.0.3/tcp/1", direction: "outbound", isResponsive: true };
  const open = vi.fn(() => new Promise(() => {}));
  const tunnelling = new Tunnelling({
    clock,
    settings: readOptions({}),
    context: { opensTunnels: true },
    hosts: () => ["10.0.0.1", "127.0.0.1"],
    connections: { serve() {}, open, connections: { value: new Map([["carrier", carrier]]) } },
  } as unknown as TunnellingInit); // no tunnel gets as far as libp2p
  const addresses: readonly string[] = [`/ip4/${host}/tcp/1`, "/ip4/127.0.0.1/tcp/1"];
  const { signal } = new AbortController();
  const direct = () => sleep(clock, 4_000, signal) as Promise<never>;
  await world.settle(tunnelling.dial({ peer: "target", addresses } as DialTarget, direct, signal));
  expect(open).toHaveBeenCalledTimes(tunnels);
});
