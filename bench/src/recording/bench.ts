import { join } from "node:path";
import { buildPackages, commitOf, root } from "../build.ts";
import { compareSamples } from "../compare-sides.ts";
import type { BenchOptions } from "../options.ts";
import type { BenchCase } from "../run-cases.ts";
import { selectSides } from "../select.ts";
import { hasNats } from "../speed/jetstream-servers.ts";
import { turnFlags } from "../speed/measure.ts";
import { Site } from "../speed/systems.ts";
import type { Calls } from "./calls.ts";
import { diskSpace, type Measure, recording, replaying } from "./measure.ts";
import { jetStream, type Layout, mosaik, type StartSystem, type System } from "./systems.ts";

const worker = join(import.meta.dirname, "worker.ts");

/** The first version with atomic batches. */
const oldestNats = "2.12";
const peers = { jetstream: jetStream("always"), jetstreamDefault: jetStream("default") };
type Peer = keyof typeof peers;

interface Side {
  readonly name: string;
  readonly start: StartSystem;
  readonly checkout: string;
}

const near: Layout = { servers: 1 };
const distant: Layout = { servers: 1, roundTripMs: 20 };
const replicated: Layout = { servers: 3 };
const bothPeers: readonly Peer[] = ["jetstream", "jetstreamDefault"];
/** Syncing makes no read faster and no file smaller. */
const unsynced: readonly Peer[] = ["jetstreamDefault"];

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = [
  compare("record-small", recording("small"), near, bothPeers),
  compare("record-large", recording("large"), near, bothPeers),
  compare("record-small-distant", recording("small"), distant, bothPeers),
  compare("record-large-distant", recording("large"), distant, bothPeers),
  compare("record-small-replicated", recording("small"), replicated, bothPeers),
  compare("replay-small", replaying("small", 200_000), near, unsynced),
  compare("replay-large", replaying("large", 30_000), near, unsynced),
  compare("replay-small-distant", replaying("small", 200_000), distant, unsynced),
  compare("replay-large-distant", replaying("large", 30_000), distant, unsynced),
  compare("disk-small", diskSpace("small", 500_000), near, unsynced),
  compare("disk-large", diskSpace("large", 50_000), near, unsynced),
];

function compare(
  name: string,
  measure: Measure,
  layout: Layout,
  others: readonly Peer[],
): BenchCase {
  return {
    name,
    async run(options, seats) {
      const sides = prepareSides(options, others);
      await using sites = new AsyncDisposableStack();
      const systems: System[] = [];
      for (const side of sides) {
        const site = sites.use(await Site.create<Calls>(side.name, side.checkout, seats, worker));
        site.flags = turnFlags;
        systems.push(await side.start(site, layout));
      }
      const effort = { rounds: options.rounds ?? 3, scale: options.quick ? 0.2 : 1 };
      return compareSamples(
        sides.map((side) => side.name),
        await measure(systems, effort),
      );
    },
  };
}

/** Builds our packages, and returns the sides that are wanted and installed. */
function prepareSides({ sides, baseline, met }: BenchOptions, others: readonly Peer[]): Side[] {
  buildPackages();
  const all: Side[] = [{ name: "ours", start: mosaik, checkout: root }];
  if (hasNats(met, oldestNats))
    all.push(...others.map((name) => ({ name, start: peers[name], checkout: root })));
  else
    console.error(
      `JetStream is left out, because the PATH has no nats-server ${oldestNats} or newer`,
    );
  if (baseline !== undefined) {
    met(`mosaik at commit ${commitOf(baseline)} as the baseline`);
    all.push({ name: "baseline", start: mosaik, checkout: baseline });
  }
  const wanted = selectSides(["ours", ...Object.keys(peers), "baseline"], sides);
  return all.filter(({ name }) => wanted.includes(name));
}
