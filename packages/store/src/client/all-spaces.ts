import { MosaikError } from "@mosaik/primitives";
import { backoffMs, quoteArguments, sleep } from "@mosaik/primitives/internal";
import { requestTimeoutMs, retryBackoff } from "../config.ts";
import { defaultSpace } from "../engine/spaces/names.ts";
import type { KeyspaceClient, WaitOptions } from "./client.ts";

/**
 * Yields every space of the network once: first those that are served, and then those that come back while it waits.
 * A loop that ends without an error has therefore left out nothing, and a loop that is left early waits for nothing.
 *
 * @param patienceMs - how long it waits for the missing spaces.
 * @throws `UNAVAILABLE` if a space is still missing after that time, and the errors of a read.
 */
export async function* allSpaces(
  client: KeyspaceClient,
  options: WaitOptions | undefined,
  patienceMs: number = requestTimeoutMs,
): AsyncGenerator<readonly string[], void> {
  const { clock, random } = client.context;
  await client.meetNetwork(options);
  const yielded = new Set<string>();
  const isNew = (space: string): boolean => !yielded.has(space);
  let endMs: number | undefined;
  for (let rounds = 1; ; rounds++) {
    const { served } = client.spaces();
    // An idle client hears nothing of other spaces. The answers travel beside the caller's reads, and so cost no time.
    const renewals = served.map((space) => client.inSpace(space).requestOutlook());
    const batch = served.filter(isNew);
    for (const space of batch) yielded.add(space);
    if (batch.length > 0) yield batch;
    await Promise.all(renewals.map((renewed) => renewed(options)));
    const now = client.spaces();
    if (now.served.some(isNew)) continue;
    const missing = now.missing.filter(isNew);
    if (missing.length === 0) return;
    endMs ??= clock.monotonic() + patienceMs;
    const leftMs = endMs - clock.monotonic();
    if (leftMs <= 0) throw missingSpacesError(missing);
    using _waiting = clock.preventSkips?.(leftMs);
    await sleep(clock, Math.min(backoffMs(retryBackoff, rounds, random), leftMs), options?.signal);
  }
}

/** The error of a call that cannot be answered without these spaces, of which there is at least one. */
export function missingSpacesError(missing: readonly string[]): MosaikError {
  const [space] = missing;
  const names = missing.map((one) => `"${one}"`).join(", ");
  const cause =
    missing.length === 1
      ? `the space ${names} has no data node that this node can reach, so what it holds is unknown. Start its data nodes`
      : `the spaces ${names} have no data node that this node can reach, so what they hold is unknown. Start their data nodes`;
  const named = missing.find((one) => one !== defaultSpace);
  const remedy =
    named === undefined
      ? "If they are lost, see `mosaik data recreate default`"
      : `To give up a space with all its data, run \`mosaik data retire ${quoteArguments(named)} --force\``;
  const data = { space, missingSpaces: missing };
  return new MosaikError("UNAVAILABLE", `${cause}. ${remedy}`, { data });
}
