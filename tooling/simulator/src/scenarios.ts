import { outbox } from "../../../packages/adapters/test/postgres/simulation/workload.ts";
import { webStores } from "../../../packages/adapters/test/simulation/stores-workload.ts";
import { webClients } from "../../../packages/adapters/test/simulation/workload.ts";
import { verdict } from "../../../packages/cli/test/simulation/workload.ts";
import { overload } from "../../../packages/functions/test/simulation/overload/workload.ts";
import { calls } from "../../../packages/functions/test/simulation/workload.ts";
import { sequencer } from "../../../packages/groups/test/machines/simulation/sequencer/workload.ts";
import { machines } from "../../../packages/groups/test/machines/simulation/workload.ts";
import { idleGroups } from "../../../packages/groups/test/storage/simulation/workload.ts";
import { bulk } from "../../../packages/mosaik/test/bulk/simulation/workload.ts";
import { leaders } from "../../../packages/mosaik/test/leaders/simulation/workload.ts";
import { offers } from "../../../packages/mosaik/test/offers/simulation/workload.ts";
import { rules } from "../../../packages/mosaik/test/rights/simulation/workload.ts";
import { slowLinks } from "../../../packages/mosaik/test/slow-links/simulation/workload.ts";
import { definitions } from "../../../packages/store/test/bounds/simulation/workload.ts";
import { reconnect } from "../../../packages/store/test/client/simulation/workload.ts";
import { firstNode } from "../../../packages/store/test/data-node/simulation/first-node.ts";
import { greedy } from "../../../packages/store/test/data-node/simulation/greedy.ts";
import { levels } from "../../../packages/store/test/data-node/simulation/levels.ts";
import { liveness } from "../../../packages/store/test/data-node/simulation/liveness.ts";
import { restores } from "../../../packages/store/test/data-node/simulation/restores.ts";
import { rollout } from "../../../packages/store/test/data-node/simulation/rollout.ts";
import { smallBudgets } from "../../../packages/store/test/engine/simulation/budgets.ts";
import { quota } from "../../../packages/store/test/engine/simulation/workload.ts";
import { failingKeys } from "../../../packages/store/test/event-log/failing-keys/simulation/workload.ts";
import { recording } from "../../../packages/store/test/event-log/recording/simulation/workload.ts";
import { recorderRestarts } from "../../../packages/store/test/event-log/restarts/simulation/workload.ts";
import { groupOutput } from "../../../packages/store/test/event-log/simulation/group-output.ts";
import { splitViews } from "../../../packages/store/test/event-log/simulation/split-views.ts";
import { events } from "../../../packages/store/test/event-log/simulation/workload.ts";
import { interruptions } from "../../../packages/store/test/jobs/queue/simulation/interruptions.ts";
import { queue } from "../../../packages/store/test/jobs/queue/simulation/workload.ts";
import { workflowReleases } from "../../../packages/store/test/jobs/workflow/simulation/releases/workload.ts";
import { shop } from "../../../packages/store/test/jobs/workflow/simulation/shop/workload.ts";
import { workflows } from "../../../packages/store/test/jobs/workflow/simulation/workload.ts";
import { elections } from "../../../packages/store/test/lock/simulation/workload.ts";
import { updates } from "../../../packages/store/test/map/simulation/updates.ts";
import { placement } from "../../../packages/store/test/placement/simulation/workload.ts";
import { reads } from "../../../packages/store/test/reads/simulation/workload.ts";
import { data } from "../../../packages/store/test/simulation/workload.ts";
import { isolation } from "../../../packages/store/test/spaces/simulation/isolation.ts";
import { names } from "../../../packages/store/test/spaces/simulation/names.ts";
import { movePromises } from "../../../packages/store/test/spaces/simulation/promises.ts";
import { moveRaces } from "../../../packages/store/test/spaces/simulation/races.ts";
import { moves } from "../../../packages/store/test/spaces/simulation/workload.ts";
import { contention } from "../../../packages/store/test/transaction/simulation/contention.ts";
import { copies } from "../../../packages/store/test/view/copies/simulation/workload.ts";
import { feeds } from "../../../packages/store/test/view/feeds/simulation/workload.ts";
import { retainedViews } from "../../../packages/store/test/view/retention/simulation/workload.ts";
import { fleet } from "../../../packages/streams/test/fleet/simulation/workload.ts";
import { lifetimes } from "../../../packages/streams/test/lifetimes/simulation/workload.ts";
import { outages } from "../../../packages/streams/test/outages/simulation/workload.ts";
import { pipelines } from "../../../packages/streams/test/pipelines/simulation/workload.ts";
import { schemas } from "../../../packages/streams/test/schemas/simulation/workload.ts";
import { consumerGroups } from "../../../packages/streams/test/simulation/group-story.ts";
import { streams } from "../../../packages/streams/test/simulation/workload.ts";
import { topics } from "../../../packages/streams/test/topics/simulation/workload.ts";
import { movers } from "./movers.ts";
import { placed } from "./placed.ts";
import { distant } from "./regions.ts";
import type { Workload } from "./workload.ts";

/** The workloads that can share a cluster. Each is a scenario, and the scenario `all` runs them together. */
const sociable: readonly Workload[] = [
  data,
  queue,
  workflows,
  streams,
  topics,
  events,
  definitions,
  outbox,
];

/** The workloads that need a cluster to themselves. */
const solitary: readonly Workload[] = [
  // It lowers the budget of every entry of the log.
  smallBudgets,
  // Its model predicts the size of the whole key space to the byte, and in the end it fills the key space.
  quota,
  // Its clients must live through the whole run, and its floods would make every seed of `all` slow.
  greedy,
  // Half of its seeds must be free of faults, and it measures how long writes wait.
  contention,
  // Half of its seeds must be free of faults, and its model knows no restore.
  updates,
  // Half of its seeds must be free of faults, and its deploys would make every seed of `all` slow.
  shop,
  // Half of its seeds must be free of faults, and it takes every problem in those for a false alarm.
  workflowReleases,
  // It adds nothing to the faults of other workloads, and would only make every seed of `all` slower.
  interruptions,
  // Its time limits need long stretches of calm, and its seeds last for minutes.
  elections,
  // It may end with two key spaces.
  firstNode,
  // One of its two spaces must be free of faults.
  isolation,
  // It measures how long one fault interrupts the writes.
  liveness,
  // They time their faults and their moves themselves.
  moveRaces,
  movePromises,
  // They restore the default space themselves.
  names,
  restores,
  // It harms one data node itself, and the others must stay healthy.
  rollout,
  // They decide which release each data node runs.
  levels,
  failingKeys,
  // Its data nodes share their spaces, and it decides when machines come and go.
  placement,
  // It measures what each single fault costs.
  reconnect,
  // Their models judge only the faults that they name.
  webClients,
  webStores,
  groupOutput,
  splitViews,
  // It aims its own faults, because its model must know when a recorder was healthy.
  recording,
  // It aims its own faults, and half of its seeds must be free of them.
  feeds,
  copies,
  // It needs no data nodes, and some of its seeds must be free of faults.
  machines,
  sequencer,
  idleGroups,
  // It runs for minutes, and takes every problem that it has not caused for a false alarm.
  verdict,
  // It fills its links, and takes every warning for a false alarm.
  slowLinks,
  // It aims its own faults, and needs calm between them.
  lifetimes,
  // It aims its own faults, because a longer outage or a crash would excuse a gap.
  outages,
  // It aims its own faults, because its model must know which consumer may have missed items.
  schemas,
  // It aims its own faults, because a crash of the feed would excuse a gap.
  recorderRestarts,
  // It times its own stops, because a fault that made one longer would excuse a lost view.
  retainedViews,
  // It has up to twenty machines, and needs calm to tell that nothing may be lost.
  fleet,
  // It needs no data nodes, and some of its seeds last for 15 minutes.
  pipelines,
  // It needs no data nodes, and some of its seeds must be free of faults.
  consumerGroups,
  // Its host refuses peers, and its seeds last for ten minutes.
  rules,
  // It aims its own faults, and each must be the only explanation of a failed call.
  calls,
  // Any fault would excuse a lost call.
  overload,
  // It needs calm between its trials, because any change of a catalog could repair a stale answer.
  offers,
  // It measures each hand-over in a calm cluster.
  leaders,
  // It aims its own faults at transfers of megabytes, and some of its seeds fill the key space.
  bulk,
  // It deposes its leaders itself, and its model knows no restore.
  reads,
];

/** What `pnpm sim` can run, by name. */
export const scenarios: ReadonlyMap<string, readonly Workload[]> = new Map([
  ...[...sociable, ...solitary].map((workload) => [workload.name, [workload]] as const),
  ["all", sociable],
  ["moves", [movers({ hasRestores: true }), moves]],
  ["many-spaces", [movers({ spaceCount: 30 }), moves]],
  ["interruptions-moved", [movers(), interruptions]],
  ["elections-moved", [movers(), elections]],
  ["events-distant", [distant(events)]],
  ["pipelines-distant", [distant(pipelines)]],
  ["all-moved", [movers(), ...sociable]],
  // Alone, a workload runs more seeds in the same time, and each move is one of its own sets.
  ...[data, queue, workflows, events, definitions, webClients, webStores, outbox, groupOutput].map(
    (workload) => [`${workload.name}-moved`, [movers(), workload]] as const,
  ),
  ...[queue, workflows, events].map(
    (workload) => [`${workload.name}-placed`, [placed(workload)]] as const,
  ),
]);
