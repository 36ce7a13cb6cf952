/** Rounds a value to three significant digits. */
export function rounded(value: number): number {
  return Number(value.toPrecision(3));
}
