import { type ConnectivityCause, explainDisconnect, type NodeReport } from "mosaik/operations";
import { reportOf } from "./reports.ts";
import type { Snapshot } from "./snapshot.ts";

/** The first pages of catalogs, by the id of their node. A snapshot has only the first peer of each. */
type Catalogs = ReadonlyMap<string, NonNullable<NodeReport["catalog"]>>;

/** Explains why two peers are not connected, based on their diagnostics. */
export function explainConnectivity(
  snapshot: Snapshot,
  one: string,
  two: string,
  catalogs: Catalogs,
): readonly ConnectivityCause[] {
  const withCatalog = (id: string): NodeReport => {
    const peer = snapshot.peers.get(id);
    const page = catalogs.get(id);
    const catalog = page?.next === undefined ? page : undefined; // the other may be on a later page
    return { ...(peer && reportOf(peer)), peer: id, catalog };
  };
  return explainDisconnect(withCatalog(one), withCatalog(two));
}
