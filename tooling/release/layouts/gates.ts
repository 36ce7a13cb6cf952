import type { Gates } from "./compatibility.ts";

/**
 * The kinds of messages, and the other alternatives, that were added to a released format. Each entry is a promise that
 * the code sends it only behind this gate. For example:
 *
 *     "message mosaik/streams > <pause>": { protocol: "streams", version: 2 },
 *     "message mosaik/streams > <pause>": { announcedBy: "message mosaik/streams > <subscribe> > canPause" },
 */
export const gates: Gates = {
  "message mosaik/functions > <reads>": {
    announcedBy: "message mosaik/functions > <use> > inputForm",
  },
  "message mosaik/streams > <confirm>": {
    announcedBy: "message mosaik/streams > <accepted> > keeps",
  },
  "message mosaik/streams > <state>": {
    announcedBy: "message mosaik/streams > <subscribe> > readsSecondState",
  },
  "message mosaik/streams > <closing>": {
    announcedBy: "message mosaik/streams > <subscribe> > reportsWork",
  },
  // It is only sent in answer to `closing`.
  "message mosaik/streams > <working>": {
    announcedBy: "message mosaik/streams > <closing> > kind",
  },
};
