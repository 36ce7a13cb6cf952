import { rounded } from "../rounded.ts";
import type { Figures } from "../run-cases.ts";
import type { Figures as SideFigures } from "./measure.ts";
import type { SideName } from "./side.ts";

/** The measurements of all sides of a case, as the figures of a report. */
export function figuresOf(sides: ReadonlyMap<SideName, SideFigures>): Figures {
  const figures: Record<string, number> = {};
  for (const [side, found] of sides) {
    figures[`${side}ItemsPerSecond`] = Math.round(found.itemsPerSecond);
    figures[`${side}P50us`] = Math.round(found.p50us);
    figures[`${side}P99us`] = Math.round(found.p99us);
    figures[`${side}ProducerCpuUs`] = rounded(found.producerCpuUs);
    figures[`${side}ConsumerCpuUs`] = rounded(found.consumerCpuUs);
    if (side !== "ours" && sides.has("ours")) figures[`${side}Ratio`] = rounded(1 / found.relative);
  }
  return figures;
}
