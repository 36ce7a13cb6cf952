import { isMosaikError } from "@mosaik/primitives";
import { waitAtMost } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import { probeSpace } from "@mosaik/store/internal";
import { inspectorLimits } from "../config.ts";
import type { InspectorNode, ProcedureContext } from "../procedure.ts";

/** A space that has yet to answer: since when, and the probe that waits for it now. */
interface PendingProbe {
  readonly sinceMs: number;
  probe: Promise<void> | undefined;
}

const silences = new WeakMap<InspectorNode, Map<string, PendingProbe>>();

/**
 * Returns the spaces that answer, and those that do not. A space that is down delays only the calls in its first
 * seconds, because pages keep calling. A single space is never left out, so that its error reaches the page.
 */
export async function reachSpaces({
  node,
}: ProcedureContext): Promise<{ spaces: string[]; silentSpaces: string[] }> {
  const all = node.data.client.spaces();
  if (all.length === 1) return { spaces: all, silentSpaces: [] };
  const known = silences.get(node) ?? new Map<string, PendingProbe>();
  silences.set(node, known);
  for (const space of known.keys()) if (!all.includes(space)) known.delete(space);
  const answers = await Promise.all(all.map((space) => isAnswering(node, known, space)));
  return {
    spaces: all.filter((_, at) => answers[at]),
    silentSpaces: all.filter((_, at) => !answers[at]),
  };
}

async function isAnswering(
  { data }: InspectorNode,
  known: Map<string, PendingProbe>,
  space: string,
): Promise<boolean> {
  const now = systemClock.monotonic();
  const silence = known.get(space) ?? { sinceMs: now, probe: undefined };
  known.set(space, silence);
  silence.probe ??= probeSpace(data, space).then(
    () => void known.delete(space),
    (error: unknown) => {
      silence.probe = undefined;
      // A refusal is an answer, which the call itself will get and pass on.
      if (isMosaikError(error, "NOT_ALLOWED")) known.delete(space);
    },
  );
  const leftMs = Math.max(0, silence.sinceMs + inspectorLimits.spaceAnswerMs - now);
  await waitAtMost(systemClock, leftMs, silence.probe);
  return known.get(space) !== silence;
}
