import { z } from "zod";
import { defineEventLog, type EventLogDefinition } from "../../../../src/replay/event-log/index.ts";
import { defineView, type LogViewDefinition } from "../../../../src/replay/view/index.ts";
import type { Plan } from "./plan.ts";
import { type Entry, initial, keysOf, migrate, reduce, type Sale, type Version } from "./rules.ts";

/** A sale, as one of its entries gets it. */
interface Part {
  readonly key: string;
  readonly sale: Sale;
}

/** The definitions of a seed. */
export interface Releases {
  readonly log: EventLogDefinition<Sale>;
  readonly views: Readonly<Record<Version, LogViewDefinition<Sale, Entry, Part>>>;
}

/** @param onMigrate - is called whenever a view converts an entry. */
export function defineReleases({ retainMs, paddingBytes }: Plan, onMigrate?: () => void): Releases {
  const log = defineEventLog("retained-sales", {
    schema: z.object({ shop: z.string(), amount: z.int() }),
    retain: { forMs: retainMs },
  });
  const padding = "x".repeat(paddingBytes);
  const optionsOf = (version: Version) => ({
    from: log,
    version,
    flatMap: (sale: Sale): Part[] => keysOf(sale).map((key) => ({ key, sale })),
    key: ({ key }: Part) => key,
    initial: () => initial(padding),
    reduce: (entry: Entry, { sale }: Part, { offset }: { readonly offset: number }) =>
      reduce(version, entry, sale, offset),
  });
  const migrateTo = (version: Version) => (entry: Entry) => {
    onMigrate?.();
    return migrate(version, entry);
  };
  const first = defineView("takings", optionsOf(1));
  const second = defineView("takings", {
    ...optionsOf(2),
    previous: first,
    migrate: migrateTo(2),
  });
  const third = defineView("takings", {
    ...optionsOf(3),
    previous: second,
    migrate: migrateTo(3),
  });
  return { log, views: { 1: first, 2: second, 3: third } };
}
