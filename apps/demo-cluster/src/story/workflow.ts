import { Digests, digestMs, Runner } from "../digests.ts";
import { patiently } from "../shared-data.ts";
import type { Act } from "./act.ts";
import { poll } from "./polling.ts";

/** The recorder that runs a workflow is killed after the first step, and started again. */
export const workflowSurvives: Act = {
  title: "a workflow's worker is killed with kill -9",
  async play({ cluster: { supervisor, observer }, checks }) {
    const digests = await patiently(() => observer.node.open(Digests));
    const to = Date.now() - digestMs;
    const id = "digest of the story";
    await patiently(() => digests.add({ from: to - digestMs, to }, { id }));
    using steps = poll(() => digests.steps(id));
    const firstRunner = () => Runner.safeParse(steps.value?.[0]?.result).data;
    await checks.holds({
      name: "the workflow has stored the result of its first step",
      targetMs: 2_000,
      missing: () => (firstRunner() ? [] : ["no step has finished"]),
    });
    const victim = firstRunner();
    if (victim === undefined) return;
    steps[Symbol.dispose]();
    const killedAt = performance.now();
    await supervisor.kill(victim.recorder);
    await supervisor.start("recorder", victim.recorder);
    using job = poll(() => digests.get(id));
    await checks.holds({
      name: "a new process finishes the workflow without repeating that step",
      since: killedAt,
      targetMs: 7_000,
      missing: () => {
        const { state, result, error } = job.value ?? {};
        if (result === undefined) {
          return [`the workflow is ${state}: ${error ?? "no error"}`];
        }
        if (result.startedBy.pid !== victim.pid) return ["the first step ran again"];
        return result.finishedBy.pid === victim.pid ? ["it finished before the kill"] : [];
      },
      detail: () =>
        `started by process ${victim.pid}, finished by ${job.value?.result?.finishedBy.pid}`,
    });
  },
};
