/**
 * The syntax of durations and sizes, which flags and environment variables share.
 *
 * @module
 */

const unitsMs: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** The milliseconds in `250ms`, `10s`, `5m`, `1h` or `2d`, or `undefined` for other text. A plain number is in seconds. */
export function tryParseDuration(text: string): number | undefined {
  const [, number, unit = "s"] = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)?$/.exec(text) ?? [];
  return number === undefined ? undefined : Math.round(Number(number) * (unitsMs[unit] ?? 1));
}

/** The bytes in `64`, `1k`, `8M` or `8Mi`, or `undefined` for other text. */
export function tryParseSize(text: string): number | undefined {
  const [, number, unit = " "] = /^(\d+)(?:([kMG])i?)?$/.exec(text.replace("Ki", "k")) ?? [];
  return number === undefined ? undefined : Number(number) * 1_024 ** " kMG".indexOf(unit);
}
