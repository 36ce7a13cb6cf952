import { onTestFinished } from "vitest";

/**
 * Lowers limits until the end of the current test, which can then reach them with little work. Call it before the test
 * starts a node, since data nodes must agree on their limits.
 */
export function lowerLimits<Limits extends object>(
  limits: Limits,
  lowered: { readonly [Name in keyof Limits]?: number },
): void {
  const usual = { ...limits };
  Object.assign(limits, lowered);
  onTestFinished(() => void Object.assign(limits, usual));
}
