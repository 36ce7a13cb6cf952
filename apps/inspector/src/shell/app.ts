import { type ReadonlySignal, signal } from "@preact/signals";
import type { FeedMessage, FeedRequest } from "../../../../packages/cli/src/inspector/wire.ts";
import type { Fact } from "../model/fact.ts";
import { History } from "../model/history.ts";
import { emptySnapshot, type Snapshot } from "../model/snapshot.ts";
import { View } from "../model/view.ts";
import { followFeed, type Trouble } from "./feed.ts";
import { userMayChange, whyReadOnly } from "./server.ts";

let history = new History();
const current = signal(new View(emptySnapshot, []));

/** The current state of the network. */
export const view: ReadonlySignal<View> = current;
/** False until the page has heard from its server for the first time, and again after a logout. */
export const hasBegun = signal(false);
/** True while the server does not let this user in, as after a logout. */
export const isSignedOut = signal(false);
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
    if (message.kind === "rights") {
      whyReadOnly.value = message.whyReadOnly;
      userMayChange.value = message.mayChange;
    } else if (message.kind !== "reach" || message.reach !== history.now.reach) facts.push(message);
    if (message.kind === "reach") serverAheadMs = message.at - Date.now();
  }
  if (facts.length > 0) show(facts);
  if (!hasBegun.value) clock.value = Date.now() + serverAheadMs;
  hasBegun.value = true;
  serverTrouble.value = "";
  isSignedOut.value = false;
}

function lose({ advice, isRefusal }: Trouble): void {
  serverTrouble.value = advice;
  isSignedOut.value = isRefusal;
  if (isRefusal) forget();
  else if (history.now.reach !== "no-server")
    show([{ at: history.now.at, kind: "reach", reach: "no-server" }]);
}

/** Drops all that the page has heard, because whoever sits before it now may not see it. */
function forget(): void {
  hasBegun.value = false;
  history = new History();
  current.value = new View(emptySnapshot, []);
  document.title = "mosaik";
}

function show(facts: readonly Fact[]): void {
  history.add(facts);
  const before = hasBegun.value ? current.value.assessment : undefined;
  current.value = new View(history.now, history.events, before);
}
