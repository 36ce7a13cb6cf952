import { onAbort } from "@mosaik/primitives/internal";
import { inventoryCollection } from "../engine/common-operations.ts";
import { call } from "../engine/operation.ts";
import { locateSubject } from "../engine/spaces/subject-location.ts";
import { allSpaces } from "./all-spaces.ts";
import type { KeyspaceClient, WaitOptions } from "./client.ts";

/**
 * Looks a name up in the space that has it, and returns `undefined` only if every space has been asked. A space that is
 * down delays only the names that no other has. `client.locate` would not do: it is made for definitions, and remembers
 * where a name is to be created.
 *
 * @param lookUp - reads what the caller needs from a space that may have the name.
 * @throws as {@link allSpaces} does, with the same `patienceMs`.
 */
export async function searchSpaces<Found>(
  client: KeyspaceClient,
  name: string,
  lookUp: (space: string) => Promise<Found | undefined>,
  options: WaitOptions | undefined,
  patienceMs?: number,
): Promise<Found | undefined> {
  let gone: string | undefined;
  for await (const spaces of allSpaces(client, options, patienceMs)) {
    const place = await findPlace(client, name, spaces, options);
    if (place === undefined) continue;
    if (!client.spaces().served.includes(place)) {
      gone = place;
      continue;
    }
    const found = await lookUp(place);
    if (found !== undefined) return found;
  }
  // No space is missing, so the name was moved to a space that has ended since, and that may have passed it on.
  return gone === undefined ? undefined : lookUp(gone);
}

/** Asks some spaces at once, and takes the first that knows the name. */
async function findPlace(
  client: KeyspaceClient,
  name: string,
  spaces: readonly string[],
  options: WaitOptions | undefined,
): Promise<string | undefined> {
  // Only a data node knows whether the one space in sight is the only one, or could refer to a space that is down.
  if (spaces.length === 1) await client.inSpace(spaces[0]).connected(options);
  const { served, missing } = client.spaces();
  if (served.length + missing.length === 1) return spaces[0];
  const done = new AbortController();
  using _aborting = onAbort(options?.signal, (reason) => done.abort(reason));
  const question = call(inventoryCollection, locateSubject, { sort: "collection", name });
  let gone: string | undefined;
  const found = Promise.withResolvers<string>();
  const asking = Promise.allSettled(
    spaces.map(async (space) => {
      const { output } = await client.inSpace(space).read(question, { signal: done.signal });
      const place = output.kind === "here" ? space : "space" in output ? output.space : undefined;
      // A space that is gone may have passed it on.
      if (place !== undefined && served.includes(place)) found.resolve(place);
      else gone ??= place;
    }),
  );
  const first = await Promise.race([found.promise, asking]);
  done.abort();
  if (typeof first === "string") return first;
  // The name may be in a space that has not answered.
  for (const result of first) if (result.status === "rejected") throw result.reason;
  return gone;
}
