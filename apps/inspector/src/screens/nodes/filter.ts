import { nameOf, roleOf, tagsOf } from "../../model/identity.ts";
import type { Peer } from "../../model/snapshot.ts";
import { route } from "../../shell/route.ts";

/** True if a peer matches the filters of the route. */
export function matches(peer: Peer): boolean {
  const { query, screenState } = route.value;
  if (screenState["role"] && roleOf(peer) !== screenState["role"]) return false;
  if (query === "") return true;
  const wanted = query.toLowerCase();
  return [nameOf(peer), peer.id, ...tagsOf(peer)].some((text) =>
    text.toLowerCase().includes(wanted),
  );
}
