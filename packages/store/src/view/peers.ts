import { checkPolicy, type PeerPredicate, safePredicate } from "@mosaik/discovery";
import type { Logger, OptionNames } from "@mosaik/primitives";

/**
 * Chooses the peers that a history, a replay or a view gets its data from, separately for each
 * role.
 */
export interface PeersByRole {
  /**
   * The producers whose items are used. If you set this, only producers that are in the catalog can
   * match. Default: all producers, including those that have left the network.
   */
  readonly produce?: PeerPredicate;
  /**
   * The nodes whose histories are trusted. Such a node can alter the items of any
   * producer. Default: all nodes that have the right to serve them.
   */
  readonly serve?: PeerPredicate;
}

const roles: OptionNames<PeersByRole> = { produce: true, serve: true };

/**
 * Checks the option `peers` and returns a safe predicate for each role. A single predicate applies to both roles:
 * limiting the producers would protect nothing if any node could serve items in their names.
 *
 * @throws `TypeError` if the option is neither a predicate nor an object with predicates.
 */
export function peersByRole(
  peers: PeerPredicate | PeersByRole | undefined,
  log: Logger,
): PeersByRole {
  if (typeof peers !== "function") checkPolicy("peers", peers, roles);
  const { produce, serve } =
    typeof peers === "function" ? { produce: peers, serve: peers } : (peers ?? {});
  return {
    ...(produce && { produce: safePredicate(produce, log) }),
    ...(serve && { serve: safePredicate(serve, log) }),
  };
}
