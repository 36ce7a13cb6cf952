/** Returns the median. Of two middle values, it returns the value that is closer to 0. */
export function medianOf(numbers: readonly number[]): number | undefined {
  const sorted = [...numbers].sort((left, right) => left - right);
  const [low = 0, high = 0] = [sorted[(sorted.length - 1) >> 1], sorted[sorted.length >> 1]];
  if (sorted.length === 0) return undefined;
  return Math.abs(low) < Math.abs(high) ? low : high;
}
