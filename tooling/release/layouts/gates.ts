import type { Gates } from "./compatibility.ts";

/**
 * The changes since the last release that the report alone cannot justify. Recording a release removes its entries.
 *
 * A new kind of message, or another new alternative, has the gate behind which the code sends it:
 *
 *     "message mosaik/streams > <pause>": { protocol: "streams", version: 2 },
 *     "message mosaik/streams > <pause>": { announcedBy: "message mosaik/streams > <subscribe> > canPause" },
 *
 * A field that has become required, or a part that is gone, has what the code of the last release does with it:
 *
 *     "message mosaik/streams > <subscribe> > canPause": { lastRelease: "always sends it" },
 *     "message mosaik/streams > <halt>": { lastRelease: "does not use it" },
 */
export const gates: Gates = {};
