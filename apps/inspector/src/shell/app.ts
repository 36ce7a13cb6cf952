import { computed, type ReadonlySignal, signal } from "@preact/signals";
import { Recording } from "../model/recording.ts";
import { formatRecording, parseRecording } from "../model/recording-file.ts";
import { emptySnapshot, type Snapshot } from "../model/snapshot.ts";
import { type Assessment, View } from "../model/view.ts";
import { FactQueue } from "./fact-queue.ts";
import { route } from "./route.ts";
import type { Inspection } from "./server-link.ts";
import { Session } from "./session.ts";

/** The source of the displayed data. */
export type Source =
  /** The page has not heard from its server yet. */
  | { readonly kind: "none" }
  | { readonly kind: "network" }
  | { readonly kind: "recording"; readonly name: string };

const empty = new View(emptySnapshot, []);

/** The source of the displayed data. */
export const source = signal<Source>({ kind: "none" });
/** Why the page is not connected to its server; empty while it is, and during the first attempt. */
export const serverTrouble = signal("");
/** The error message of the last failed operation. */
export const failure = signal("");
/** True while the display is paused. Data is still collected. */
export const paused = signal(false);
/** The current state of the network. */
export const live = signal<View>(empty);
/** The current time, updated once per second, for showing ages. */
export const clock = signal(Date.now());

/** True while the recording is played back. */
export const playing = signal(false);
/** The last assessment of the playback. */
let played: Assessment | undefined;

/** Time span of charts, ms. */
const pastMs = 5 * 60_000;

let recording = new Recording();
let session: Session | undefined;
let facts: FactQueue | undefined;
const grown = signal(0);

/** The displayed state: live, or at the time in the route. */
export const view: ReadonlySignal<View> = computed(() => {
  const { at } = route.value;
  if (at === undefined) return live.value;
  void grown.value; // recomputes when the oldest facts are dropped
  const shown = new View(recording.at(at), recording.eventsUntil(at), played);
  played = playing.value ? shown.assessment : undefined;
  return shown;
});

/** The recorded time span. */
export const span = computed(() => {
  void grown.value;
  return recording.span;
});

/** The time of the displayed state: now, the time in the route, or the end of a recording. */
export const asOf = computed(
  () =>
    route.value.at ?? (source.value.kind === "recording" ? live.value.snapshot.at : clock.value),
);

/** States of the network at regular intervals of the recent past, oldest first. */
export function pastViews(count: number): readonly Snapshot[] {
  const { from, to } = recording.span;
  const end = Math.min(route.value.at ?? to, to);
  const begin = Math.max(from, end - pastMs);
  const step = (end - begin) / count;
  if (step <= 0) return [recording.at(end)];
  return Array.from({ length: count + 1 }, (_, place) => recording.at(begin + place * step));
}

/** Connects to the server of this page, and shows its network in place of any recording. */
export function connect(): void {
  reset();
  facts = new FactQueue(recording, () => {
    const hasBegun = source.value.kind === "none" && recording.now.network !== "";
    if (hasBegun) source.value = { kind: "network" };
    show();
  });
  session = new Session(facts, (trouble) => {
    serverTrouble.value = trouble;
  });
}

/** Disconnects from the server, or closes the recording. */
function reset(): void {
  played = undefined;
  session?.close();
  session = undefined;
  facts?.close();
  facts = undefined;
  recording = new Recording();
  source.value = { kind: "none" };
  serverTrouble.value = "";
  failure.value = "";
  paused.value = false;
  live.value = empty;
}

/** Opens a recording. */
export function openRecording(name: string, text: string): void {
  const parsed = parseRecording(text);
  if (!parsed.ok) {
    failure.value = `${name}: ${parsed.why}`;
    return;
  }
  reset();
  recording = parsed.recording;
  source.value = { kind: "recording", name };
  show();
}

/** The current recording as file content. */
export function exportRecording(): string {
  return formatRecording(recording);
}

/** The inspection of a peer, if the network is live and the peer can be inspected. Reading it subscribes to new facts. */
export function inspectionOf(peer: string): Inspection | undefined {
  void grown.value; // an inspection that opens or ends is followed by a fact
  return session?.inspectionOf(peer);
}

function show(): void {
  grown.value += 1;
  if (paused.value) return;
  const before = source.value.kind === "network" ? live.value.assessment : undefined;
  live.value = new View(recording.now, recording.events, before);
}

/** Starts the clock. */
export function startClock(): void {
  setInterval(() => {
    clock.value = Date.now();
  }, 1_000);
}
