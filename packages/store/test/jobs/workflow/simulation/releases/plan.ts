import type { Dice, FaultName } from "@mosaik/simulator";
import { carelessChanges, guidedChanges, History, isCareless, type Release } from "./release.ts";

/** How one release reaches the workers. */
interface Deploy {
  /** The number of the release. */
  readonly release: number;
  /** Whether it waits until the jobs that an earlier release than the present one may have met have ended. */
  readonly waitsForOlderJobs: boolean;
  /** After how many workers it is rolled back. It is deployed again later, unless it was careless. */
  readonly rollsBackAfter: number | undefined;
  /** Whether it stays on one worker for so long that a declined job would become a problem. */
  readonly hasCanary: boolean;
}

/** What a seed consists of. */
export interface Plan {
  readonly workers: number;
  /** All workers begin with the first. */
  readonly releases: readonly Release[];
  readonly deploys: readonly Deploy[];
  /** With faults, workers also crash in the middle of steps, and deploys may kill them. */
  readonly faults: readonly FaultName[];
}

const faults: readonly FaultName[] = [
  "pause-client",
  "isolate-client",
  "deafen",
  "lossy",
  "power-loss",
];

/** The plan of a seed. Even seeds have no faults, and in every tenth seed, the code never changes. */
export function planOf(dice: Dice, seed: number): Plan {
  const isCalm = seed % 2 === 0;
  const workers = dice.between(2, 3);
  const history = new History(dice);
  const deploys: Deploy[] = [];
  const deploy = ({ number }: Release, waitsForOlderJobs = false): void => {
    const rollsBackAfter = dice.chance(0.4) ? dice.between(1, workers) : undefined;
    deploys.push({ release: number, waitsForOlderJobs, rollsBackAfter, hasCanary: false });
  };
  if (seed % 10 === 9) {
    deploys.push({
      release: 0,
      waitsForOlderJobs: false,
      rollsBackAfter: workers,
      hasCanary: false,
    });
  } else {
    const endsCarelessly = dice.chance(0.35);
    const changes = dice.sample(
      guidedChanges,
      endsCarelessly ? dice.between(0, 1) : dice.between(1, 3),
    );
    for (const change of changes) for (const release of history.change(change)) deploy(release);
    if (endsCarelessly) {
      for (const release of history.change(dice.pick(carelessChanges))) deploy(release);
    } else if (dice.chance(0.4)) {
      deploy(history.tidy(), true);
      if (changes.includes("remove-pair")) deploy(history.tidy(), true);
    }
  }
  // Jobs may wait for the repair of a careless release, which is no normal deploy.
  const canary =
    seed % 4 === 0 && !history.releases.some(isCareless) ? dice.pick(deploys) : undefined;
  return {
    workers,
    releases: history.releases,
    deploys: deploys.map((one) => ({
      ...one,
      hasCanary: one === canary,
      // A rollback of the repair would bring the careless release back.
      ...(history.releases[one.release]?.change === "repair" && { rollsBackAfter: undefined }),
    })),
    faults: isCalm ? [] : ["kill-client", ...dice.sample(faults, dice.between(0, 2))],
  };
}
