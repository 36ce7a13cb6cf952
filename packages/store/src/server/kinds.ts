import { listKind } from "../collections/list/operations.ts";
import { cellKind, mapKind, onceKind, setKind } from "../collections/map/operations.ts";
import { priorityQueueKind } from "../collections/priority-queue/operations.ts";
import { inventoryKind } from "../engine/common-operations.ts";
import { holderKind, leaseKind } from "../engine/lock/ending-operations.ts";
import { lockKind } from "../engine/lock/operations.ts";
import type { Kind } from "../engine/operation.ts";
import { scheduleKind } from "../jobs/schedule/firing-operations.ts";
import { storeReceipt } from "../outbox/receipt-operations.ts";
import { eventLogKind } from "../replay/event-log/operations/log-kind.ts";
import { moveKind } from "./mover/copy-operations.ts";
import { namesKind } from "./names/operations.ts";
import { queueKind } from "./queue-kind.ts";
import { toolsKind } from "./tools/operations.ts";

/**
 * The latest level of the store's rules that this release knows. A space rises to it once all its data nodes know it.
 *
 * - A space whose founders all know this level begins at it. An old holder stops counting once it is drained or
 *   replaced, or stops while its data is in memory.
 * - In a space that was once restored or recovered, the level rises only when its leader has run for a minute, and a
 *   minute after the restore, so that the other holders can return. An old holder that stays away for that minute
 *   sets its former data aside when it returns, and gets no copy until it is upgraded.
 * - A restore is refused, and changes nothing, if the level changes during its upload. It can then be repeated.
 */
export const latestLevel = 3;

/**
 * The kinds of collections that every data node knows. Data nodes must agree on the result, the cost and the effect of
 * each write, so a released level never changes. Raise {@link latestLevel} instead, give a new operation or kind
 * `since`, and let a changed rule ask for `context.level`. See "Changing a rule of the store" in the design pages.
 */
export const builtInKinds: readonly Kind[] = [
  // mosaik's own
  inventoryKind,
  leaseKind,
  holderKind,
  lockKind,
  scheduleKind,
  toolsKind,
  moveKind,
  namesKind,
  // the application's
  { ...mapKind, operations: [...mapKind.operations, storeReceipt] },
  setKind,
  cellKind,
  onceKind,
  listKind,
  priorityQueueKind,
  queueKind,
  eventLogKind,
];
