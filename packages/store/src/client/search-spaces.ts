import { onAbort } from "@mosaik/primitives/internal";
import { inventoryCollection } from "../engine/common-operations.ts";
import { call } from "../engine/operation.ts";
import { locateSubject } from "../engine/spaces/subject-location.ts";
import type { KeyspaceClient, WaitOptions } from "./client.ts";

/**
 * Asks all spaces at once, and takes the first that knows the name, so a space that is down delays only the names that
 * no other has. `client.locate` would not do: it is made for definitions, and remembers where a name is to be created.
 */
export async function searchSpaces(
  client: KeyspaceClient,
  name: string,
  options: WaitOptions | undefined,
): Promise<string | undefined> {
  await client.meetNetwork(options);
  const spaces = client.spaces();
  if (spaces.length === 1) return spaces[0];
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
      if (place !== undefined && spaces.includes(place)) found.resolve(place);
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
