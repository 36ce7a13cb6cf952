import type { ProducerSettings } from "./produce-options.ts";
import type { Subscribers } from "./subscribers.ts";

/** What has to be done for each item. It is worked out when a subscription changes, so that sending only reads it. */
export interface Demand {
  /** True if an item must be kept for a consumer, which may be absent, for a group, or as a recent item. */
  readonly hasReceivers: boolean;
  readonly hasGroups: boolean;
  /** True if a filter or a key is evaluated for each item. */
  readonly hasSelections: boolean;
  /** True if an item is needed even if no filter matches it. */
  readonly isAllWanted: boolean;
  /** True if all consumers get all items as they are encoded: then there is nothing to evaluate for an item. */
  readonly isPlain: boolean;
}

/** The demand of a producer that has these settings and these subscribers. */
export function demandOf(
  { recent, traces }: ProducerSettings,
  { receivers = [], groups, selections, kept, boards }: Audience = {},
): Demand {
  const hasGroups = groups !== undefined && groups.size > 0;
  const hasSelections = selections !== undefined && !selections.empty;
  const keepsAll = hasGroups || recent !== undefined || kept?.hasClaims === true;
  return {
    hasReceivers: keepsAll || receivers.length > 0 || boards?.hasAbsent === true,
    hasGroups,
    hasSelections,
    isAllWanted: keepsAll || receivers.some(({ selection }) => selection === undefined),
    isPlain: !hasSelections && !hasGroups && !traces,
  };
}

interface Audience {
  readonly receivers?: Subscribers["receivers"];
  readonly kept?: Subscribers["kept"] | undefined;
  readonly boards?: Subscribers["boards"] | undefined;
  readonly groups?: Subscribers["groups"];
  readonly selections?: Subscribers["selections"] | undefined;
}
