// Changesets does not release a package whose peer stays within its range, and gives it only a patch when a dependency
// breaks. We need more in both cases:
//
// - `mosaik` and the CLI name exact versions, so a fix reaches their users only through a release of every package on
//   the way. If a package in between stayed behind, npm could keep it beside its old peers and load those twice.
// - `mosaik` re-exports the packages below it, and the others take their types and services, so an ordinary update
//   would bring a breaking change into an application.
import { type Published, withNeeds } from "../src/workspace.ts";

/** What we read and write of a changeset. */
export interface Changeset {
  readonly summary: string;
  readonly releases: readonly {
    readonly name: string;
    readonly type: "major" | "minor" | "patch" | "none";
  }[];
}

/** Returns the changesets that pass each release on to the packages above, by the name of the package. */
export function inheritedChangesets(
  packages: ReadonlyMap<string, Published>,
  changesets: readonly Changeset[],
): ReadonlyMap<string, Changeset> {
  const broken = brokenPackages(packages, changesets);
  const released = new Set(
    changesets
      .flatMap(({ releases }) => releases)
      .filter(({ type }) => type !== "none")
      .map(({ name }) => name),
  );
  const inherited = new Map<string, Changeset>();
  for (const { name, version } of packages.values()) {
    const needs = [...withNeeds(packages, name)].sort();
    const breaks = needs.filter((need) => broken.has(need));
    const changes = needs.filter((need) => released.has(need));
    if (breaks.length > 0 && !broken.has(name)) {
      inherited.set(name, {
        summary: `This release includes the breaking changes of ${breaks.join(", ")}.`,
        releases: [{ name, type: breakingBump(version) }],
      });
    } else if (changes.length > 0 && !released.has(name)) {
      inherited.set(name, {
        summary: `This release includes the changes of ${changes.join(", ")}.`,
        releases: [{ name, type: "patch" }],
      });
    }
  }
  return inherited;
}

/** Returns the names of the packages to which these changesets give a breaking version. */
export function brokenPackages(
  packages: ReadonlyMap<string, Published>,
  changesets: readonly Changeset[],
): ReadonlySet<string> {
  const releases = changesets.flatMap(({ releases }) => releases);
  const broken = [...packages.values()].filter(({ name, version }) =>
    releases.some(
      (one) => one.name === name && (one.type === "major" || one.type === breakingBump(version)),
    ),
  );
  return new Set(broken.map(({ name }) => name));
}

/** The smallest bump that takes a package out of the range `^version`. */
function breakingBump(version: string): "major" | "minor" {
  return version.startsWith("0.") ? "minor" : "major";
}
