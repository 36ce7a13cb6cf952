// The names that the processes use, and the predicates by which they choose their peers.
import type { PeerEntry } from "@mosaik/discovery";
import { digest } from "@mosaik/primitives";
import { defineFunction, defineStream, defineTopic } from "mosaik";
import { z } from "zod";
import { nameCount } from "./plan.ts";

export const names = Array.from({ length: nameCount }, (_, number) => ({
  number,
  stream: defineStream(`offers.stream-${number}`, { schema: z.number() }),
  // All producers of a stream have one rule, because a refused consumer cannot see a producer being replaced.
  allow: (["tag", "flag"] as const)[number % 10] ?? ("all" as const),
  // A condition with a predicate makes its stream follow every change of the catalog, so most streams must have none.
  hasCondition: number % 4 === 3,
  function: defineFunction(`offers.function-${number}`, { input: z.null(), output: z.string() }),
  topic: defineTopic(`offers.topic-${number}`, { schema: z.number() }),
  id: digest("offers/custom", `${number}`),
}));

export type Name = (typeof names)[number];

/** The kinds of offers that last exactly as long as their handles, with the id that each has for a name. */
export const offerKinds = [
  { role: "producer", kind: "stream.producer", idOf: (name: Name) => name.stream.id },
  { role: "consumer", kind: "stream.consumer", idOf: (name: Name) => name.stream.id },
  { role: "handler", kind: "function.handler", idOf: (name: Name) => name.function.id },
  { role: "custom", kind: "offers.custom", idOf: (name: Name) => name.id },
] as const;

export const tag = "chosen";

/** An offer that nobody looks up. Only predicates read it. */
export const flag = { kind: "offers.flag", id: digest("offers/flag", "raised") };

/** Predicates on the entry of a peer. None of them reads anything about the name for which it is asked. */
export const predicates = {
  all: () => true,
  tag: ({ tags }) => tags.has(tag),
  flag: ({ offers }) => offers.get(flag.kind)?.has(flag.id) === true,
  "no flag": ({ offers }) => !offers.has(flag.kind),
  "even number of streams": ({ offers }) => (offers.get("stream.producer")?.size ?? 0) % 2 === 0,
} satisfies Record<string, (entry: PeerEntry) => boolean>;

export type PredicateName = keyof typeof predicates;
