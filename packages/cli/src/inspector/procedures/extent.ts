import type { Extent } from "@mosaik/store/internal";
import * as v from "valibot";

/** The extent that came with what a dialog has shown. A mark that it lacks counts as risen, so the change is refused. */
export const seenExtent: v.GenericSchema<Extent> = v.record(
  v.string(),
  v.pipe(v.number(), v.safeInteger()),
);
