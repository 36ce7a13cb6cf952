import type { ServiceContext } from "@mosaik/transport";
import { expect, it } from "vitest";
import { ClockWatch } from "./clock-watch.ts";

const server = "/ip4/192.0.2.1/tcp/4100";
const relayed = `${server}/p2p/relay/p2p-circuit`;

it.each([
  [true, "outbound", server, "stranger"],
  [true, "outbound", relayed, "seed"],
  [false, "inbound", server, "stranger"],
  [false, "outbound", relayed, "stranger"],
  [false, "outbound", "/webrtc/p2p/visitor", "stranger"],
])(
  "it is %s that an %s connection at %s to a %s sets the time",
  (counts, direction, address, peer) => {
    const context: object = {
      clock: { now: () => 0, monotonic: () => 0 },
      diagnostics: { problems: () => ({}) },
      connections: { value: new Map([[peer, { peer, direction, address, clockAheadMs: 60_000 }]]) },
    };
    const watch = new ClockWatch(context as ServiceContext, { driftMs: 10_000 }); // it uses no other part
    watch.follow((each) => each === "seed");
    expect(watch.now()).toBe(counts ? 60_000 : 0);
  },
);
