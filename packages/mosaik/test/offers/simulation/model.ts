// What every node must say once the network is calm, given the handles that the running processes hold.
import type { PeerEntry } from "@mosaik/discovery";
import type { PeerId } from "@mosaik/primitives";
import type { Producer } from "mosaik";
import type { App } from "./app.ts";
import { flag, offerKinds, predicates } from "./names.ts";

/**
 * Describes each wrong answer. Consumers and waits come first, because looking a name up in a catalog begins a search,
 * which could make up for a search that they have failed to begin.
 */
export function* wrongAnswers(apps: readonly App[]): Generator<string> {
  for (const app of apps) yield* wrongSubscriptions(app, apps);
  for (const app of apps) yield* overdueWaits(app, apps);
  // All names are looked up before any is reported, so that all the searches begin at once.
  yield* apps.flatMap((app) => [...wrongFunctions(app, apps), ...wrongOffers(app, apps)]);
  for (const app of apps) yield* staleEntries(app, apps);
  for (const app of apps) if (app.subscribing > 0) yield `${nameOf(app)} is still subscribing`;
}

function* wrongSubscriptions(app: App, apps: readonly App[]): Generator<string> {
  for (const [name, { consumer, peers }] of app.consumers) {
    const what = `the consumer of ${name.stream.name} on ${nameOf(app)} (peers: ${peers})`;
    const connected = consumer.producers.map(({ peer }) => peer);
    const expected = apps.filter((other) => {
      const { allow } = name;
      if (!other.has("producer", name) || !predicates[peers](entryOf(other, app))) return false;
      if (other === app) return true; // `allow` is a rule about other nodes
      if (!predicates[allow](entryOf(app, other))) return false;
      // A refused consumer tries again at once if its tags change, but only after half a minute if its offers do.
      return allow !== "flag" || connected.includes(peerOf(other));
    });
    yield* difference(`${what} is connected to`, connected, expected, apps);
    if (name.hasCondition) yield* wrongCondition(what, consumer.when, expected, app);
  }
  for (const [name, producer] of app.producers) {
    if (!name.hasCondition) continue;
    const connected = producer.consumers.map(({ peer }) => peer);
    const consumers = apps.filter((other) => connected.includes(peerOf(other)));
    const what = `the producer of ${name.stream.name} on ${nameOf(app)}`;
    yield* wrongCondition(what, producer.when, consumers, app);
  }
}

function* wrongCondition(
  what: string,
  when: Producer<number>["when"],
  peers: readonly App[],
  app: App,
): Generator<string> {
  const flagged = peers.filter((other) => predicates.flag(entryOf(other, app))).length;
  const counts = (atLeast: number): boolean =>
    when.subscribed({ atLeast, peers: predicates.flag }).met;
  if (!counts(flagged) || counts(flagged + 1))
    yield `${what} does not count ${flagged} peers with the flag`;
}

function* overdueWaits(app: App, apps: readonly App[]): Generator<string> {
  for (const name of app.awaited) {
    if (apps.some((other) => other.has("handler", name)))
      yield `${nameOf(app)} still waits for ${name.function.name}, which is served`;
  }
}

function* wrongFunctions(app: App, apps: readonly App[]): Generator<string> {
  const { when } = app.process.node.functions;
  for (const name of app.watched) {
    const served = apps.filter((other) => other.has("handler", name)).length;
    const counts = (atLeast: number): boolean => when.available(name.function, { atLeast }).met;
    if (!counts(served) || counts(served + 1))
      yield `${nameOf(app)} does not count ${served} handlers of ${name.function.name}`;
  }
}

function* wrongOffers(app: App, apps: readonly App[]): Generator<string> {
  const catalog = app.process.node.discovery.catalog.value;
  for (const { role, kind, idOf } of offerKinds) {
    for (const name of app.watched) {
      const found = catalog.offering(kind, idOf(name)).map(({ peer }) => peer);
      const expected = apps.filter((other) => other !== app && other.has(role, name));
      const what = `the catalog of ${nameOf(app)} says that ${kind} ${name.number} is offered by`;
      yield* difference(what, found, expected, apps);
    }
  }
}

function* staleEntries(app: App, apps: readonly App[]): Generator<string> {
  for (const other of apps) {
    const entry = entryOf(other, app);
    // An entry that is full of other offers only counts the flag.
    const isFlagged = predicates.flag(entry) || entry.more?.has(flag.kind) === true;
    if (predicates.tag(entry) !== other.isTagged || isFlagged !== other.isFlagged)
      yield `${nameOf(app)} has an outdated entry of ${nameOf(other)}`;
  }
}

/**
 * The entry of a process as a predicate on another node gets it, which lists only some of its offers. A partial catalog
 * need not have the entry, and the process's own entry then stands in for it.
 */
function entryOf(app: App, seenBy: App): PeerEntry {
  const { peers } = seenBy.process.node.discovery.catalog.value;
  return peers.get(peerOf(app)) ?? app.process.node.discovery.catalog.value.me;
}

function* difference(
  what: string,
  found: readonly PeerId[],
  expected: readonly App[],
  apps: readonly App[],
): Generator<string> {
  if (found.length === expected.length && expected.every((app) => found.includes(peerOf(app))))
    return;
  const named = found.map((peer) => {
    const app = apps.find((one) => peerOf(one) === peer);
    return app === undefined ? "a process that has ended" : nameOf(app);
  });
  yield `${what} [${named.sort().join(", ")}] instead of [${expected.map(nameOf).join(", ")}]`;
}

export function peerOf(app: App): PeerId {
  return app.process.node.peer;
}

export function nameOf(app: App): string {
  return app.process.machine.name;
}
