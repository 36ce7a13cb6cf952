import { type ReadonlySignal, signal } from "@preact/signals";
import type { FeedMessage, FeedRequest } from "../../../../packages/cli/src/inspector/wire.ts";
import type { Fact } from "../model/fact.ts";
import { History } from "../model/history.ts";
import { emptySnapshot, type Snapshot } from "../model/snapshot.ts";
import { View } from "../model/view.ts";
import { followFeed } from "./feed.ts";
import { whyReadOnly } from "./server.ts";

const history = new History();
const current = signal(new View(emptySnapshot, []));

/** The current state of the network. */
export const view: ReadonlySignal<View> = current;
/** False until the page has heard from its server for the first time. */
export const hasBegun = signal(false);
/** Why the page is not connected to its server; empty while it is, and during the first attempt. */
export const serverTrouble = signal("");
/**
 * The current time by the server's clock, updated once per second, for showing ages. The times in
 * the data do not come from the browser's clock, which may be wrong.
 */
export const clock = signal(Date.now());
let serverAheadMs = 0;

/** The states of the last five minutes, oldest first, with only the metrics of each peer. */
export function metricSamples(): readonly Snapshot[] {
  return history.samples;
}

/** Connects to the server of this page, and starts the clock. */
export function connect(): void {
  void followFeed({ known, hear, lose });
  setInterval(() => {
    clock.value = Date.now() + serverAheadMs;
  }, 1_000);
}

function known(): FeedRequest {
  const lastEvents = history.lastEvents.map(({ peer, startedAt, sequence }) => ({
    peer,
    startedAt,
    sequence,
  }));
  return { peers: [...history.now.peers.keys()], lastEvents };
}

function hear(update: readonly FeedMessage[]): void {
  const facts: Fact[] = [];
  for (const message of update) {
    if (message.kind === "rights") whyReadOnly.value = message.whyReadOnly;
    else if (message.kind !== "reach" || message.reach !== history.now.reach) facts.push(message);
    if (message.kind === "reach") serverAheadMs = message.at - Date.now();
  }
  if (facts.length > 0) show(facts);
  if (!hasBegun.value) clock.value = Date.now() + serverAheadMs;
  hasBegun.value = true;
  serverTrouble.value = "";
}

function lose(advice: string): void {
  serverTrouble.value = advice;
  if (history.now.reach !== "no-server")
    show([{ at: history.now.at, kind: "reach", reach: "no-server" }]);
}

function show(facts: readonly Fact[]): void {
  history.add(facts);
  const before = hasBegun.value ? current.value.assessment : undefined;
  current.value = new View(history.now, history.events, before);
}
