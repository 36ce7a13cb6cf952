import type { Client } from "../cluster.ts";

/** Takes one turn in an election, and returns what the function has returned in it. */
export async function leadOnce<Result>(
  node: Pick<Client, "lead">,
  name: string,
  run: () => Result,
): Promise<Awaited<Result>> {
  const turn = new AbortController();
  const result = Promise.withResolvers<Awaited<Result>>();
  const lead = async (): Promise<void> => {
    result.resolve(await run());
    turn.abort();
  };
  await node.lead(name, lead, { signal: turn.signal }).catch((error: unknown) => {
    if (error !== turn.signal.reason) throw error;
  });
  return await result.promise;
}
