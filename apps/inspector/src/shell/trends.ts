import { signal } from "@preact/signals";
import { lossesOf, sentPerSecond, totalRate } from "mosaik/internal";
import type { View } from "../model/view.ts";
import { hasBegun, view } from "./app.ts";

/** Sampling interval, ms, and number of samples that are kept: five minutes. */
const sampleMs = 1_000;
const samplesMax = 300;

const names = ["subscriptions", "items", "lost", "calls"] as const;
type Trends = Readonly<Record<(typeof names)[number], readonly number[]>>;

const none: Trends = { subscriptions: [], items: [], lost: [], calls: [] };

/** Recent values of the main figures, oldest first. */
export const trends = signal<Trends>(none);

/** The present figures of streams and functions. A rate is `undefined` until two reports have arrived. */
export function figuresOf({ streams, functions }: View) {
  const subscriptions = streams.flatMap((stream) => stream.subscriptions);
  const served = functions.filter(({ handlers }) => handlers.length > 0);
  return {
    subscriptions: subscriptions.length,
    items: sentPerSecond(subscriptions, "items"),
    lost: streams.reduce((sum, stream) => sum + lossesOf(stream).lastHour, 0),
    calls: totalRate(served.flatMap(({ counters }) => counters)),
  };
}

/** Starts sampling the live network. */
export function startTrends(): void {
  setInterval(() => {
    if (!hasBegun.value) return;
    const sample = figuresOf(view.value);
    // An unknown rate is left out, because a zero would draw a dip that never happened.
    const next = names.map((name) => [
      name,
      trends.value[name].concat(sample[name] ?? []).slice(-samplesMax),
    ]);
    trends.value = Object.fromEntries(next) as Trends; // has every name once
  }, sampleMs);
}
