/** The parts of the manual to which explanations refer, by their titles. The paths begin in `docs/`. */
export const manual = {
  "A damaged or full disk": "operations/troubleshooting.md#a-damaged-or-full-disk",
  "A process stands still": "operations/troubleshooting.md#a-process-stands-still",
  "An entry that ends the data nodes":
    "operations/troubleshooting.md#an-entry-that-ends-the-data-nodes",
  Backup: "operations/backup.md",
  Clocks: "operations/deployment.md#clocks",
  "Deploy on three machines": "operations/deployment.md#deploy-on-three-machines",
  Functions: "guides/functions.md",
  "How many clients": "operations/sizing.md#how-many-clients",
  "Locks and elections": "guides/locks.md",
  "Lost items of streams": "operations/monitoring.md#lost-items-of-streams",
  "Lost majority": "operations/troubleshooting.md#lost-majority",
  "Lost majority of a group in memory":
    "operations/troubleshooting.md#lost-majority-of-a-group-in-memory",
  "Lost space": "operations/troubleshooting.md#lost-space",
  "Members disagree": "operations/troubleshooting.md#members-disagree",
  "Networks and regions": "operations/networking.md",
  "Operate a group": "operations/groups.md",
  PostgreSQL: "guides/postgres.md",
  "Replace a machine": "operations/troubleshooting.md#replace-a-machine",
  "Restore after all disks were lost": "operations/backup.md#restore-after-all-disks-were-lost",
  Schemas: "guides/schemas.md",
  Security: "security.md",
  "Shut down": "operations/shutdown.md",
  "Split brain": "operations/troubleshooting.md#split-brain",
  Streams: "guides/streams.md",
  "The level of a space": "operations/upgrading.md#the-level-of-a-space",
  Upgrade: "operations/upgrading.md",
  "Views and recordings": "guides/views.md",
  "When a space is full": "operations/sizing.md#when-a-space-is-full",
  "Where a space lives": "operations/sizing.md#where-a-space-lives",
  "Workers and pipelines": "guides/pipelines.md",
  "Zones and peer rules": "guides/zones.md",
} as const;

/** The explanation of one kind of problem. Its text says when the problem has another severity than usual. */
export interface ProblemPage {
  /** Paragraphs on what has happened and what to do. They may have `code` and **bold** text, but no other Markdown. */
  readonly text: readonly string[];
  readonly see?: readonly (keyof typeof manual)[];
}

/** Explanations by the id of a `defineProblem` or of an entry in `checkedProblems`. */
export type ProblemPages = Readonly<Record<string, ProblemPage>>;
