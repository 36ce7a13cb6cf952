import type { PeerEntry } from "@mosaik/discovery";
import { isMosaikError, type PeerId } from "@mosaik/primitives";
import { isTool } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import type { DiagnosticEvent, MissedEvents } from "@mosaik/transport";
import type { EventFact } from "@mosaik/transport/internal";
import { inspectPeer } from "mosaik/internal";
import type { InspectFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { hintFor } from "../error-pages.ts";
import { readKeyOf } from "../network/inspect.ts";
import { type CliNode, withNode } from "../network/join.ts";
import { DepartureFilter } from "../output/departures.ts";
import { peerLabel } from "../output/peer-label.ts";
import { notice, Printer } from "../output/printer.ts";
import { whenAborted } from "../output/repeat.ts";
import type { Line } from "../output/text.ts";

/** Options of `events`. */
export type EventsOptions = InspectFlags & {
  readonly kind?: readonly string[] | undefined;
  readonly old?: true | undefined;
};

/** Prints the events of all nodes that allow inspection, until interrupted. */
export async function followEvents(
  environment: Environment,
  options: EventsOptions,
): Promise<void> {
  const printer = new Printer(environment, options, "ndjson");
  await withNode(environment, options, async ({ node, signal }) => {
    const readKey = await readKeyOf(environment, options);
    const following = new Set<PeerId>();
    const kinds = options.kind ?? [];
    // Programs get every report, and so does a person who has asked for kinds of events.
    const isFolded = printer.format === "table" && kinds.length === 0;
    using departures = new DepartureFilter(systemClock);
    const follow = ({ peer, tags, addresses }: PeerEntry): void => {
      departures.learnAddresses(peer, addresses);
      if (following.has(peer) || isTool(tags)) return;
      following.add(peer);
      followNode(node, peer, { readKey, signal, old: options.old === true }, (event) => {
        const show = (): void => print(printer, peer, event);
        if (isFolded && event.kind !== "missed") departures.add(peer, event, show);
        else if (isWanted(event, kinds)) show();
        return printer.drained();
      })
        .catch((error: unknown) => {
          if (signal.aborted) return;
          const reason = isMosaikError(error) ? `${error.message} (${error.code})` : String(error);
          notice(environment, options, `cannot read events of ${peerLabel(peer)}: ${reason}`);
          if (isMosaikError(error) && error.code === "NOT_ALLOWED")
            notice(environment, options, `hint: ${hintFor(error)}`);
        })
        .finally(() => following.delete(peer));
    };
    if (printer.format === "table")
      notice(environment, options, "waiting for events; press Ctrl-C to stop");
    const { catalog } = node.discovery;
    for (const entry of catalog.value.peers.values()) follow(entry);
    using _newcomers = catalog.subscribe(({ peers }) => {
      for (const entry of peers.values()) follow(entry);
    });
    await whenAborted(signal);
  });
}

interface EventsRequest {
  readonly readKey: string | undefined;
  readonly signal: AbortSignal;
  readonly old: boolean;
}

async function followNode(
  node: CliNode,
  peer: PeerId,
  { readKey, signal, old }: EventsRequest,
  each: (event: DiagnosticEvent | MissedEvents) => Promise<void>,
): Promise<void> {
  await using inspection = await inspectPeer(node, peer, { readKey, signal });
  const after = old ? 0 : Number.MAX_SAFE_INTEGER; // no event has that number yet, so only new ones are sent
  for await (const event of inspection.events({ after, signal })) await each(event);
}

function isWanted(event: DiagnosticEvent | MissedEvents, kinds: readonly string[]): boolean {
  return (
    event.kind === "missed" ||
    kinds.length === 0 ||
    kinds.some((kind) => event.name.startsWith(kind))
  );
}

function print(printer: Printer, peer: PeerId, event: DiagnosticEvent | MissedEvents): void {
  if (event.kind === "missed") {
    const line = (): Line => [
      { text: `${event.count} events of ${peerLabel(peer)} were missed`, style: "yellow" },
    ];
    return printer.item({ event: "missed", peer, count: event.count }, line);
  }
  const { at, name, facts } = event;
  printer.item({ event: name, peer, at, facts }, () => [
    { text: `${at.toISOString().slice(11, 23)}  `, style: "dim" },
    { text: `${peerLabel(peer)} `, style: "cyan" },
    { text: name, style: "bold" },
    {
      text: Object.entries(facts)
        .map(([key, fact]) => ` ${key}=${named(fact)}`)
        .join(""),
    },
  ]);
}

/** Formats a fact, and replaces the id of a peer or a member with the peer's name. */
function named(fact: EventFact): string {
  const [, peer] = /^([0-9a-f]{64})(?:#.*)?$/.exec(String(fact)) ?? [];
  return peer === undefined ? String(fact) : peerLabel(peer);
}
