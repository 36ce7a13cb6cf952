import { placeOf } from "./file-kind.ts";
import { targetsOf } from "./layers.ts";
import type { Rule, Violation } from "./violation.ts";

/** Two places that the layers would let meet, but that may do so only at a few crossings. A folder ends in "/". */
export interface Border {
  /** The folder that the other paths are relative to. */
  readonly root: string;
  readonly from: string;
  readonly to: string;
  /** The places within `from` that may cross, each with the place within `to` that it may import. */
  readonly crossings: readonly (readonly [from: string, to: string])[];
  readonly fix: string;
}

/** The borders of this repository. */
export const borders: readonly Border[] = [
  {
    root: "packages/store/src/",
    from: "replay/",
    to: "jobs/",
    crossings: [
      ["replay/consumer-groups/", "jobs/"],
      // The public signature of `log.work()` names the type of a worker.
      ["replay/event-log/event-log.ts", "jobs/worker/worker-api.ts"],
    ],
    fix: "only consumer groups know the queue; move what logs share with jobs down to items/",
  },
  {
    root: "packages/store/src/replay/",
    from: "",
    to: "consumer-groups/",
    crossings: [
      ["consumer-groups/", "consumer-groups/"],
      ["event-log/event-log.ts", "consumer-groups/"],
      ["event-log/index.ts", "consumer-groups/"],
      ["event-log/operations/", "consumer-groups/operations/log-hooks.ts"],
    ],
    fix: "put what a log asks of its groups into consumer-groups/operations/log-hooks.ts",
  },
  {
    root: "packages/streams/src/",
    from: "producer/",
    to: "consumer/",
    crossings: [],
    fix: "the two ends meet only on the wire; move what both need down to items/",
  },
  {
    root: "packages/streams/src/",
    from: "consumer/",
    to: "producer/",
    crossings: [],
    fix: "the two ends meet only on the wire; move what both need down to items/",
  },
  {
    root: "packages/streams/src/",
    from: "work/",
    to: "producer/",
    crossings: [],
    fix: "the two ends meet only on the wire; move what both need down to items/",
  },
];

/** An import passes a border only at one of its crossings. That includes types, `import()` and tests. */
export function bordersHold(table: readonly Border[]): Rule {
  return (repository) => {
    const violations: Violation[] = [];
    for (const { root, from, to, crossings, fix } of table) {
      const isIn = (path: string, place: string): boolean =>
        placeOf(path, [root + place]) !== undefined;
      for (const module of repository.modules.values()) {
        if (!isIn(module.path, from)) continue;
        const open = crossings.filter(([place]) => isIn(module.path, place));
        const isClosed = (path: string): boolean =>
          isIn(path, to) && !open.some(([, place]) => isIn(path, place));
        for (const { specifier, line } of module.imports) {
          if (!targetsOf(repository, module, specifier).some(isClosed)) continue;
          const problem = `'${specifier}' lies in ${root}${to}, which is closed to this file`;
          violations.push({ rule: "borders", file: module.path, line, problem, fix });
        }
      }
    }
    return violations;
  };
}
