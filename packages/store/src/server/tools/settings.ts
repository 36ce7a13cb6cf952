import { formatBound } from "../../client/bounds.ts";
import type { WaitOptions } from "../../client/client.ts";
import { getBounds } from "../../engine/bound-operations.ts";
import { boundOf, boundRulesOf } from "../../engine/bounds.ts";
import { call } from "../../engine/operation.ts";
import type { Opened } from "./open.ts";

/** One setting that `configure` can change. */
export interface Setting {
  /** The path of its option, such as `retain.forMs`. */
  readonly name: string;
  /** A whole number, `Infinity`, `evict` or `refuse`. */
  readonly value: string;
  /** Whether `configure` has set it, so that no definition changes it. */
  readonly isConfigured: boolean;
}

/** Reads the settings that are in force. A cell, a write-once value and a consumer group have none. */
export async function readSettings(
  { client, name, kind, codec, space }: Opened,
  options?: WaitOptions,
): Promise<Setting[]> {
  const rules = boundRulesOf(kind);
  if (rules.length === 0) return [];
  const stored = await client.run(call({ name, kind, codec, space }, getBounds, null), options);
  return rules.map(([setting]) => ({
    name: setting,
    value: formatBound(setting, boundOf(kind, stored?.bounds, setting)),
    isConfigured: stored?.configured.includes(setting) ?? false,
  }));
}
