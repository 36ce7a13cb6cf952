import { rounded } from "./rounded.ts";
import type { Figures } from "./run-cases.ts";
import { median, medianRatio } from "./statistics.ts";

/**
 * The medians of what each side found in its runs, such as `natsCallsPerSecond`. `…Ratio`: that of our first
 * figure divided by the other side's within a round.
 */
export function compareSides<Name extends string>(
  sides: readonly string[],
  found: readonly (readonly Readonly<Record<Name, number>>[])[],
): Figures {
  const figures: Record<string, number> = {};
  const ours = found[sides.indexOf("ours")];
  for (const [index, side] of sides.entries()) {
    const runs = found[index] ?? [];
    const names = Object.keys(runs[0] ?? {}) as Name[]; // the runs have no other fields
    for (const name of names) {
      figures[prefixed(side, name)] = Math.round(median(runs.map((run) => run[name])));
    }
    const [first] = names;
    if (side === "ours" || ours === undefined || first === undefined) continue;
    const firstOf = (run: Readonly<Record<Name, number>>): number => run[first];
    const ratio = medianRatio(ours.map(firstOf), runs.map(firstOf));
    figures[`${side}Ratio`] = Math.round(ratio * 1_000) / 1_000;
  }
  return figures;
}

/** The median of each figure, and for the other sides the median of the ratios within the rounds. */
export function compareSamples(
  sides: readonly string[],
  found: readonly Readonly<Record<string, readonly number[]>>[],
): Figures {
  const figures: Record<string, number> = {};
  const ours = found[sides.indexOf("ours")];
  for (const [index, name] of sides.entries()) {
    for (const [figure, values] of Object.entries(found[index] ?? {})) {
      if (values.length === 0) continue;
      figures[prefixed(name, figure)] = rounded(median(values));
      if (name === "ours" || ours?.[figure] === undefined) continue;
      figures[prefixed(name, `${figure}Ratio`)] = rounded(medianRatio(ours[figure], values));
    }
  }
  return figures;
}

/** The name of a side's figure, such as `natsP99us`. */
export function prefixed(side: string, figure: string): string {
  return side + figure.charAt(0).toUpperCase() + figure.slice(1);
}
