// The API reference has one page for each task. TypeDoc's default, a page for each name, would give hundreds of pages and
// part `defineQueue` from `Queue`. Source files are assigned to tasks here, so docstrings need no category tags.

/** The modules that applications import. A name that several of them export is documented under the first. */
export const entryPoints = [
  "mosaik",
  "mosaik/testing",
  "mosaik/operations",
  "mosaik/opentelemetry",
  "mosaik/tickets",
  "mosaik/tickets/tdx",
  "mosaik/webrtc",
  "mosaik/zones",
  "mosaik/advanced",
  "@mosaik/adapters/express-rate-limit",
  "@mosaik/adapters/express-session",
  "@mosaik/adapters/keyv",
  "@mosaik/adapters/socket.io",
  "@mosaik/adapters/gateway",
  "@mosaik/adapters/postgres",
];

/** The name of the page that introduces an entry point and lists its exports. */
export function pageOfEntryPoint(name: string): string {
  return `import-${name.replace("@", "").replaceAll(/[/.]/g, "-")}`;
}

/** A page of the API reference. */
export interface Task {
  readonly page: string;
  readonly title: string;
  /** The guide to read first, relative to `docs/`. */
  readonly guide: string;
  /** The source files whose declarations belong to the page, relative to `packages/`. */
  readonly files: RegExp;
}

const task = (page: string, title: string, guide: string, files: RegExp): Task => ({
  page,
  title,
  guide: `${guide}.md`,
  files,
});

export const tasks: readonly Task[] = [
  task("nodes", "Nodes", "operations/configuration", /^mosaik\/|^transport\/src\/node/),
  task("jobs", "Job queues", "guides/jobs", /^store\/src\/jobs\//),
  task("event-logs", "Event logs", "guides/event-logs", /^store\/src\/replay\//),
  task("workflows", "Workflows", "guides/workflows", /^store\/src\/jobs\/workflow\//),
  task("collections", "Collections", "guides/maps", /^store\/src\/collections\//),
  task("transactions", "Transactions", "guides/transactions", /^store\/src\/client\/transaction\//),
  task(
    "locks",
    "Locks, elections and cron",
    "guides/locks",
    /^store\/src\/(client\/lock|engine\/lock|jobs\/schedule)\//,
  ),
  task("data-nodes", "Data nodes", "operations/configuration", /^store\//),
  task("topics", "Topics", "guides/topics", /^streams\/src\/topics\//),
  task("presence", "Presence", "guides/topics", /^streams\/src\/presence\//),
  task("streams", "Streams", "guides/streams", /^streams\//),
  task("views", "Views", "guides/views", /^store\/src\/replay\/view\//),
  task("functions", "Functions (RPC)", "guides/functions", /^functions\//),
  task("adapters", "Adapters", "guides/redis-adapters", /^adapters\//),
  task("gateway", "HTTP gateway", "guides/http-gateway", /^adapters\/src\/gateway\//),
  task("postgres", "PostgreSQL outbox", "guides/postgres", /^adapters\/src\/postgres\//),
  task("testing", "Testing", "guides/testing", /^mosaik\/src\/testing|^testing\//),
  task(
    "monitoring",
    "Health, metrics and traces",
    "operations/monitoring",
    /^mosaik\/src\/(operations|opentelemetry)/,
  ),
  task("basics", "Errors, schemas and logging", "guides/schemas", /^primitives\//),
  task("tickets", "Tickets", "security", /^discovery\/src\/tickets/),
  task("discovery", "Discovery", "guides/discovery", /^discovery\//),
  task("networking", "Networking", "operations/networking", /^transport\//),
  task("groups", "Groups", "guides/groups", /^groups\/|^primitives\/src\/storage\//),
  task("zones", "Zones", "guides/zones", /^mosaik\/src\/zones\//),
];

/** The task of a source file, relative to `packages/`: the one whose pattern matches the longest part of the path. */
export function taskOf(file: string): Task {
  const lengthOf = ({ files }: Task): number => files.exec(file)?.[0].length ?? 0;
  const found = tasks.reduce((best, each) => (lengthOf(each) > lengthOf(best) ? each : best));
  if (lengthOf(found) === 0) throw new Error(`packages/${file} belongs to no task in api-tasks.ts`);
  return found;
}
