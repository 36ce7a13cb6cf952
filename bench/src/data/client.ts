import { setTimeout as sleep } from "node:timers/promises";
import { keepPending } from "../keep-pending.ts";
import type { Answers } from "../processes/calls.ts";
import { cpuUs, nowUs } from "../processes/clock.ts";
import { serveCalls } from "../processes/serve.ts";
import { quantile } from "../statistics.ts";
import type { Access, ClientCalls, Prepare, Prepared, SideName, Workload } from "./calls.ts";

let prepare: Prepare | undefined;
const prepared = new Map<string, Prepared>();

/** Loads only the code of one side, so that the others do not weigh on this process. */
async function openSide(side: SideName, access: Access): Promise<Prepare> {
  if (side === "ours") return (await import("./sides/ours.ts")).openOurs(access);
  const { openEtcd, openBareEtcd } = await import("./sides/etcd.ts");
  return (side === "etcd" ? openEtcd : openBareEtcd)(access.seeds[0] ?? "");
}

async function prepareOnce(workload: Workload): Promise<Prepared> {
  if (prepare === undefined) throw new Error("the client is not open");
  const key = JSON.stringify(workload);
  const ready = prepared.get(key) ?? (await prepare(workload));
  prepared.set(key, ready);
  return ready;
}

const answers: Answers<ClientCalls> = {
  async open({ side, ...access }) {
    prepare = await openSide(side, access);
    return null;
  },
  async run({ workload, pending, ms, perSecond, countMax }) {
    const { operate } = await prepareOnce(workload);
    const [startUs, startCpuUs] = [nowUs(), cpuUs()];
    const pacedTimesUs: number[] = [];
    const paced = async (number: number): Promise<void> => {
      const waitUs = startUs + (number * 1e6) / (perSecond ?? 1) - nowUs();
      if (waitUs > 0) await sleep(waitUs / 1e3);
      const beganUs = nowUs();
      await operate(number);
      pacedTimesUs.push(nowUs() - beganUs);
    };
    const kept = await keepPending(
      pending,
      ms,
      perSecond === undefined ? operate : paced,
      countMax,
    );
    const usedCpuUs = cpuUs() - startCpuUs;
    const timesUs = perSecond === undefined ? kept.timesUs : pacedTimesUs;
    const operations = timesUs.length;
    return {
      operations,
      perSecond: operations / kept.seconds,
      p50us: quantile(timesUs, 0.5),
      p99us: quantile(timesUs, 0.99),
      clientCpuUs: usedCpuUs / operations,
    };
  },
};

serveCalls<ClientCalls>(async () => answers, ["run"]);
