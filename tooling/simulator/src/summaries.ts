/** What each scenario simulates. The variants `-moved`, `-placed` and `-distant` need no entry. */
const summaries: Readonly<Record<string, string>> = {
  all: "The workloads that can share a cluster, together",
  budgets: "The order of writes when most entries of the log are cut short",
  bulk: "Bulk writes, scans, replays and recorders under faults, in a full space and on links that collapse",
  calls: "Calls that crash or block their handlers, streams that fail late, and deploys",
  "consumer-groups": "Up to a dozen producers that share the workers of one consumer group",
  contention: "Transactions that compete with each other and with busy writers",
  data: "Data nodes and their clients",
  definitions:
    "A script with old definitions, beside a service and an operator who configures its collections",
  elections: "Elections that spread over a fleet, with crash loops and functions that misbehave",
  events: "Event logs, their readers and their consumer groups",
  "failing-keys":
    "Hundreds of failing keys with long backlogs in a consumer group, across the rise from level 2",
  "false-alarms": "Healthy clusters, in which any reported problem is a false alarm",
  "first-node": "Data nodes in memory whose only seed restarts",
  fleet: "Streams with twenty producers, crowds of late consumers, and nodes with many streams",
  greedy: "Clients that flood the data nodes, beside a polite client",
  "group-output":
    "A group that publishes its results to an event log, through failovers and outages",
  "idle-groups": "Idle groups that share the probe of a disk, while folders and disks break",
  interruptions: "Jobs that must not start again after an interruption",
  isolation: "A healthy space beside one that is down, full or flooded",
  leaders: "The calls, jobs and blocks of a leader, through hand-overs, failovers and hung runs",
  levels: "Upgrades and rollbacks of data nodes",
  lifetimes: "Short answers, closing producers, and the problems that too many consumers cause",
  liveness: "How soon writes resume when data nodes are starved, cut off or have slow disks",
  machines: "A state machine through deploys, rollbacks and crashes",
  "many-spaces": "The same as moves, with 30 spaces",
  "move-promises":
    "Slow copies, killed and paused movers, and moves beside running jobs and held locks",
  "move-races": "A client that hears nothing while its data is moved",
  moves: "Data and locks that are moved between three spaces",
  names: "Releases that create one name in different spaces, with drops, moves and a restore",
  offers: "Hundreds of streams, functions and topics that come and go, with partial catalogs",
  outages: "Plain loops over a stream, whose connections are cut for up to 15 seconds",
  outbox: "PostgreSQL outboxes, with late commits, and failing relays and databases",
  overload: "A function that computes, with bounded pools of calls, a slow call and a spike",
  pipelines: "Four stages of streams with required groups, through crashes, deploys and outages",
  placement: "Where replicas live while machines are added, drained, restarted and lost",
  queue: "Job queues with misbehaving handlers",
  quota: "The quota, collection limits and eviction",
  raft: "The members of Raft groups",
  reads: "Reads at a leader that has been deposed and does not know it",
  reconnect: "Clients behind DNS or a load balancer, through resets, new addresses and failovers",
  "recorder-restarts":
    "Recorders of a feed without recent items that are away for up to ten minutes",
  feeds: "Views of a stream whose feeds come, go and refuse",
  copies: "Views of a stream whose sources have standbys and overlapping deploys",
  recording: "Recorders that join, close, crash and pause during outages, beside deployed feeds",
  restores: "Crashes and power failures during a restore",
  "retained-views": "Exact views under a retention, through crashes, migrations and a rollback",
  rollout: "The probes, the verdict and a rolling restart, with one sick data node",
  rules: "Asynchronous rules about peers that change their minds, throw and hang",
  schemas: "Filtered and conflating consumers of producers with other schemas, through outages",
  sequencer:
    "Fenced and aborted commands, an overload, and observers beside a member that is catching up",
  shop: "A shop whose workflows go through deploys, a bad release and its rollback",
  "slow-links": "Streams and calls on a link of 1 Mbit/s, and on a link that turns slow",
  "split-views": "Views of logs and streams that split their events, and whose functions throw",
  streams: "Streams, their late consumers and consumer groups",
  topics: "Topics and presence",
  updates: "Bursts of update calls of one key, with callbacks that misbehave",
  verdict: "Work that stops and programs that crash, beside waits and restarts that are no problem",
  "web-clients": "Clients of Socket.IO and of gateways that move between web servers",
  "web-stores": "Logouts beside slow requests, and a cache whose writes fail",
  "workflow-releases": "Releases that add, rename and remove steps, through deploys and rollbacks",
  workflows: "Workflows, with faults between their steps",
};

/** The line with which `pnpm sim` lists a scenario, or `undefined` if it has none. */
export function summaryOf(name: string): string | undefined {
  const [, base, variant] = /^(.+)-(moved|placed|distant)$/.exec(name) ?? [];
  if (variant === "moved") return `The same as ${base}, while its data is moved between spaces`;
  if (variant === "placed") return `The same as ${base}, in a space whose holders are drained`;
  if (variant === "distant") return `The same as ${base}, with machines in three distant regions`;
  return summaries[name];
}
