import { z } from "zod";

/** A value with each type that the default codec stores in a way of its own. */
export interface Sample {
  readonly at: Date;
  readonly big: bigint;
  readonly text: string;
  readonly tags: Set<string>;
  readonly weights: Map<number, number>;
  readonly bytes: Uint8Array;
}

export const Sample: z.ZodType<Sample, Sample> = z.object({
  at: z.date(),
  big: z.bigint(),
  text: z.string(),
  tags: z.set(z.string()),
  weights: z.map(z.number(), z.number()),
  bytes: z.instanceof(Uint8Array),
});

/** Returns another sample for each number. */
export function sample(n: number): Sample {
  return {
    at: new Date(Date.UTC(2020, 1, 29, 12, 0, 0, n)),
    big: 2n ** 80n + BigInt(n),
    text: `Grüße 🌍 ${n}`,
    tags: new Set([`tag-${n}`]),
    weights: new Map([[n, -0.5]]),
    bytes: Uint8Array.of(0, 255, n % 256),
  };
}

/** The whole numbers from `start` up to, but without, `end`. */
export function range(start: number, end: number): number[] {
  return Array.from({ length: end - start }, (_, at) => start + at);
}
