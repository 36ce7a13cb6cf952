import { signal } from "@preact/signals";
import { sumOf } from "mosaik/internal";
import { peersOf } from "../model/identity.ts";
import { hasBegun, view } from "./app.ts";

/** Sampling interval, ms, and number of samples that are kept: five minutes. */
const sampleMs = 1_000;
const samplesMax = 300;

const names = ["nodes", "subscriptions", "items", "dropped", "commits"] as const;
type Trends = Readonly<Record<(typeof names)[number], readonly number[]>>;

const none: Trends = { nodes: [], subscriptions: [], items: [], dropped: [], commits: [] };

/** Recent values of the main figures, oldest first. */
export const trends = signal<Trends>(none);

/** Starts sampling the live network. */
export function startTrends(): void {
  setInterval(() => {
    if (!hasBegun.value) return;
    const { snapshot, streams, health } = view.value;
    const subscriptions = streams.flatMap((stream) => stream.subscriptions);
    const sample = {
      nodes: peersOf(snapshot).length,
      subscriptions: subscriptions.length,
      items: sumOf(subscriptions.map(({ itemsPerSecond }) => itemsPerSecond)) ?? 0,
      dropped: sumOf(subscriptions.map(({ droppedPerSecond }) => droppedPerSecond)) ?? 0,
      commits: sumOf(health.groups.map(({ commitsPerSecond }) => commitsPerSecond)) ?? 0,
    };
    const next = names.map((name) => [
      name,
      [...trends.value[name], sample[name]].slice(-samplesMax),
    ]);
    trends.value = Object.fromEntries(next) as Trends; // has every name once
  }, sampleMs);
}
