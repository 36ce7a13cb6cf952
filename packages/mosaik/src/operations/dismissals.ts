import { DismissAction } from "@mosaik/discovery/internal";
import type { DiagnosticsClient } from "@mosaik/transport";
import { noticeMs } from "./config.ts";
import { findDismissed, type Witness } from "./snapshot/disappeared.ts";

/**
 * Copies the dismissals of other nodes to the node of a reader. An operator cannot tell that node if it does not listen,
 * and it would report the peers again once the nodes that were told have restarted.
 *
 * @param client - The connection of the reader's node to its own diagnostics.
 * @param own - What that node remembers.
 */
export async function adoptDismissals(
  client: DiagnosticsClient,
  own: Witness,
  others: readonly Witness[],
  signal: AbortSignal,
): Promise<void> {
  const reported = Object.entries(own.disappeared ?? {}).filter(([, one]) => !one.dismissed);
  if (reported.length === 0) return;
  // A node that was never connected to a peer has no sign of life from it, but knows that it ran until shortly before
  // it was missed. An older dismissal is that of an earlier disappearance.
  const dated = Object.entries(own.disappeared ?? {}).map(
    ([peer, one]) => [peer, { ...one, aliveAt: one.aliveAt ?? one.at - noticeMs }] as const,
  );
  const dismissed = findDismissed([{ ...own, disappeared: Object.fromEntries(dated) }, ...others]);
  for (const [peer] of reported)
    if (dismissed.has(peer)) await client.act(DismissAction, { peer }, { signal });
}
