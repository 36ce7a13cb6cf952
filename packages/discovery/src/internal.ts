/**
 * What the other mosaik packages need from `@mosaik/discovery`. Applications must not import these names. A
 * release that is not breaking must keep them working for the older packages that depend on this one.
 *
 * @module
 */

import type { ProblemDefinition } from "@mosaik/transport";
import * as problems from "./problems.ts";

export { compareVersions } from "./catalog/entry.ts";
export { idleNameMs, offerNoteBytes } from "./config.ts";
export {
  type CatalogEntry,
  CatalogEntrySection,
  CatalogSection,
  DisappearedSection,
  DismissAction,
  discoveryMetrics,
} from "./diagnostics.ts";
export type { EntryVersion, MoreOffers, OfferSearch } from "./discovery.ts";
export { LinkSupervisor, type LinkSupervisorInit } from "./link-supervisor.ts";
export { medianOf } from "./median.ts";
export { parseTicketFile } from "./own-tickets/ticket-file.ts";
export { allRules, checkPolicy, checkRule, safePredicate } from "./peer-decisions.ts";
export { PreferredPeers } from "./preferred-peers.ts";
export { ClockDiffers, LimitReached, NodeDuplicated } from "./problems.ts";
export { isLabel } from "./wire.ts";

/** The problems that this package reports, for `mosaik explain`. */
export function discoveryProblemKinds(): ProblemDefinition[] {
  return Object.values(problems);
}
