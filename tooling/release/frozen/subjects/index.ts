import type { Subject } from "../subject.ts";
import { collections } from "./collections.ts";
import { eventLogs } from "./event-logs.ts";
import { group } from "./group.ts";
import { jobs } from "./jobs.ts";
import { locks } from "./locks.ts";
import { missingItems } from "./missing-items.ts";
import { outbox } from "./outbox.ts";
import { recordings } from "./recordings.ts";
import { sampledEvents } from "./sampled-events.ts";
import { schedules } from "./schedules.ts";
import { views } from "./views.ts";
import { workers } from "./workers.ts";
import { workflows } from "./workflows.ts";

/** All subjects. A set stores their facts under these names. */
export const subjects: Readonly<Record<string, Subject<unknown>>> = {
  collections,
  eventLogs,
  group,
  jobs,
  locks,
  missingItems,
  outbox,
  recordings,
  sampledEvents,
  schedules,
  views,
  workers,
  workflows,
};
