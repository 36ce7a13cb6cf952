import type { Metric } from "@mosaik/primitives";
import { InMemoryMeter } from "@mosaik/primitives/internal";
import { systemClock as clock } from "@mosaik/primitives/system";
import { waitFor } from "@mosaik/testing";
import { expect, test } from "vitest";
import { transportMetrics } from "../../src/internal.ts";
import { libp2pTransport } from "../../src/libp2p/index.ts";
import type { Telemetry } from "../../src/telemetry.ts";
import { createEchoNode } from "./echo.ts";

const start = (telemetry: Telemetry) =>
  createEchoNode({
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    tuning: { connections: { pingIntervalMs: 20 } },
    telemetry: () => telemetry,
  });

test("the meter of the telemetry gets what a node measures, and is closed with the node", async () => {
  const meter = new InMemoryMeter();
  let closes = 0;
  await using measured = await start({ meter, close: () => void closes++ });
  await using other = await start({});
  await other.echo.context.connect(measured.addresses[0] ?? "");
  await expect(measured.echo.context.connect("/ip4/127.0.0.1/tcp/1")).rejects.toThrow();
  const of = (wanted: Metric) => meter.snapshots.find(({ metric }) => metric === wanted);
  const roundTrips = () => of(transportMetrics.roundTrip)?.distributions.get("")?.count ?? 0;
  await waitFor(() => roundTrips() > 2, { clock, withinMs: 60_000 });
  expect(of(transportMetrics.connections)?.numbers.get("")).toBe(1);
  expect(of(transportMetrics.opened)?.numbers.get("inbound")).toBe(1);
  expect(of(transportMetrics.dialsFailed)?.numbers.get("unreachable")).toBe(1);
  expect(of(transportMetrics.bytesSent)?.numbers.get("/mosaik/control/1")).toBeGreaterThan(100);
  await measured.close();
  expect(closes).toBe(1);
});
