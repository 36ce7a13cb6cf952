import { keepPending } from "../keep-pending.ts";
import type { Answers } from "../processes/calls.ts";
import { cpuUs } from "../processes/clock.ts";
import { serveCalls } from "../processes/serve.ts";
import { quantile } from "../statistics.ts";
import type { CallSide, Calls, Load, Order, Price, SideName } from "./calls.ts";

const callers = new Map<SideName, (order: Order) => Promise<Price>>();

/** Loads a side when it is needed: its libraries cost the others nothing. */
async function sideOf(name: SideName): Promise<CallSide> {
  switch (name) {
    case "ours":
      return (await import("./sides/ours.ts")).ourSide();
    case "traced":
    case "metered":
      return (await import("./sides/traced.ts")).tracedSide({ hasMetrics: name === "metered" });
    case "nats":
      return (await import("./sides/nats.ts")).natsSide;
    case "moleculer":
      return (await import("./sides/moleculer.ts")).moleculerSide;
    case "grpc":
      return (await import("./sides/grpc.ts")).grpcSide;
    case "floor":
      return (await import("./sides/floor.ts")).floorSide;
  }
}

const answers: Answers<Calls> = {
  serve: async ({ side, name, server }) => (await sideOf(side)).serve(name, server),
  connect: async ({ side, addresses }) => {
    callers.set(side, await (await sideOf(side)).connect(addresses));
    return null;
  },
  load: async ({ side, pending, ms, countMax }) => {
    const call = callers.get(side);
    if (call === undefined) throw new Error(`${side} is not connected`);
    return load(call, pending, ms, countMax);
  },
};

/** Calls until the time is over or `countMax` calls have begun; each answer is checked. */
async function load(
  call: (order: Order) => Promise<Price>,
  pending: number,
  ms: number,
  countMax: number | undefined,
): Promise<Load> {
  const beforeUs = cpuUs();
  const checkedCall = async (count: number): Promise<void> => {
    const { cents } = await call({ sku: "A1-000000001", count, customer: "customer 0000001" });
    if (cents !== count * 3) throw new Error(`the answer of another call: ${cents}`);
  };
  const { seconds, timesUs } = await keepPending(pending, ms, checkedCall, countMax);
  return {
    callsPerSecond: timesUs.length / seconds,
    p50us: quantile(timesUs, 0.5),
    p99us: quantile(timesUs, 0.99),
    cpuUs: (cpuUs() - beforeUs) / timesUs.length,
  };
}

serveCalls<Calls>(async () => answers, ["load"]);
