import { type Layout, layout } from "@mosaik/primitives/internal";
import { counterLayout } from "./fields.ts";

/** Where a reader or a group begins. */
export type Start =
  | { readonly kind: "first" | "latest" }
  | { readonly kind: "offset"; readonly offset: number }
  | { readonly kind: "time"; readonly sinceMs: number }
  /** The first event that was appended after this version of the key space. */
  | { readonly kind: "version"; readonly version: number }
  /** This offset, provided that the events before it are still those that the log had at this version. */
  | { readonly kind: "resume"; readonly offset: number; readonly version: number };

/** The layout of a {@link Start}. */
export const startLayout: Layout<Start> = layout.variant("kind", {
  first: {},
  latest: {},
  offset: { offset: counterLayout },
  time: { sinceMs: counterLayout },
  resume: { offset: counterLayout, version: counterLayout },
  version: { version: counterLayout },
});
