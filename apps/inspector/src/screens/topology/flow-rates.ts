import { type Counter, sharesOf, sumOf, totalRate } from "mosaik/internal";
import type { End, Flow } from "./flows.ts";

/** The channels that hand each item to only one of their nodes. */
const dividing: ReadonlySet<End["kind"]> = new Set(["queue", "consumer group", "function"]);

const countersOf = (flows: readonly Flow[]): Counter[] =>
  flows.flatMap(({ counters = [] }) => counters);

/**
 * Returns a function that tells the rate of some flows together, all of which begin in the same box. The flows out of a
 * channel that divides its work have one span, so that they add up to what flows into it.
 *
 * @param boxOf - The key of the box in which an end is drawn.
 */
export function flowRatesOf(
  all: readonly Flow[],
  boxOf = ({ id }: End): string => id,
): (flows: readonly Flow[]) => number | undefined {
  const divided = all.filter(({ from }) => dividing.has(from.kind));
  const byBox = Map.groupBy(divided, ({ from }) => boxOf(from));
  const shares = new Map([...byBox].map(([box, flows]) => [box, sharesOf(countersOf(flows))]));
  return (flows) => {
    const [first] = flows;
    const rateOf = (first && shares.get(boxOf(first.from))) ?? totalRate;
    return sumOf([rateOf(countersOf(flows)), ...flows.map(({ perSecond }) => perSecond)]);
  };
}
