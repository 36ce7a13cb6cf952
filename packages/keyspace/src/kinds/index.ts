import type { Kind } from "../operation.ts";
import { catalogKind } from "./common.ts";
import { cellKind, mapKind, onceKind, setKind } from "./keyed.ts";
import { leaseKind } from "./leases.ts";
import { listKind } from "./list.ts";
import { lockKind } from "./locks.ts";
import { priorityQueueKind } from "./priority-queue.ts";
import { queueKind } from "./queue/operations.ts";
import { scheduleKind } from "./schedules.ts";

/**
 * The kinds of collections that every data node knows. Data nodes must agree on what each operation does, so after a
 * release any change here needs a new version of the state machine.
 */
export const builtInKinds: readonly Kind[] = [
  // mosaik's own
  catalogKind,
  leaseKind,
  lockKind,
  scheduleKind,
  // the application's
  mapKind,
  setKind,
  cellKind,
  onceKind,
  listKind,
  priorityQueueKind,
  queueKind,
];
