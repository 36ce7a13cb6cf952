import type { Gates } from "./compatibility.ts";

/**
 * The changes since the last release that the report alone cannot justify. Recording a release removes its entries.
 *
 * A new kind of message, or another new alternative, has the gate behind which the code sends it:
 *
 *     "message mosaik/streams > <pause>": { protocol: "streams", version: 2 },
 *
 * A field that has become required, or a part that is gone, has what the code of the last release does with it:
 *
 *     "message mosaik/streams > <subscribe> > priority": { lastRelease: "always sends it" },
 *     "message mosaik/streams > <halt>": { lastRelease: "does not use it" },
 */
export const gates: Gates = {
  "message mosaik/streams > <accepted> > filters": { lastRelease: "does not use it" },
  "message mosaik/streams > <subscribe> > readsSecondState": { lastRelease: "does not use it" },
  "message mosaik/streams > <subscribe> > reportsWork": { lastRelease: "does not use it" },
  "protocol keyspace/space version 1": { lastRelease: "does not use it" },
  "section streams > value > produced > [value] > groups > [] > unfinishedAgeMs": {
    lastRelease: "always sends it",
  },
};
