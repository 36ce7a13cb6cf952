// A healthy key of a consumer group beside failing keys. The numbers of keys and events are multiplied by `scale`.
import { join } from "node:path";
import type { Figures } from "../run-cases.ts";
import type { Site } from "../speed/systems.ts";
import type { Calls } from "./calls.ts";
import { createNetwork, timeoutMs } from "./network.ts";

/** The rate of one key, with events of 1 kB, while so many others fail and have so many events waiting each. */
export function besideFailingKeys(
  failingKeys: number,
  eventsPerKey: number,
): (site: Site<Calls>, scale: number) => Promise<Figures> {
  return async (site, scale) => {
    const { add } = createNetwork(site);
    const dataNode = await add("data-node", { dir: join(site.folder, "data") });
    const client = await add("client", { isSilent: true });
    await client.call("startWebhooks", null);
    const [keys, count] = [failingKeys * scale, 20_000 * scale];
    await client.call("deliver", count, timeoutMs);

    let stored: Figures = {};
    if (keys > 0) {
      // The first event of a key fails, and the group keeps a copy of it. The others wait in the log.
      const failedBytes = await client.call("pileUp", { keys, eventsPerKey: 1 }, timeoutMs);
      const cpuBeforeUs = await dataNode.call("cpuUs", null);
      const bytes = await client.call("pileUp", { keys, eventsPerKey }, timeoutMs);
      const waitingEvents = keys * eventsPerKey;
      stored = {
        waitingEvents,
        waitingEventBytes: (bytes - failedBytes) / waitingEvents,
        waitingEventCpuUs: ((await dataNode.call("cpuUs", null)) - cpuBeforeUs) / waitingEvents,
        failingKeyBytes: failedBytes / keys,
      };
    }
    const { seconds, failures } = await client.call("deliver", count, timeoutMs);
    const others = keys > 0 && { failuresPerSecond: failures / seconds, ...stored };
    return { healthyPerSecond: count / seconds, ...others };
  };
}
