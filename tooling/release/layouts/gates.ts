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
export const gates: Gates = {
  "message mosaik/diagnostics > <welcome> > mayActOnRestricted": { lastRelease: "always sends it" },
  "message mosaik/diagnostics > <welcome> > mayReadRestricted": { lastRelease: "always sends it" },
  "message mosaik/functions > <finishing>": {
    announcedBy: "message mosaik/functions > <hello> > readsFinishing",
  },
  "layout store/engine/wire messageLayout > <write-next>": {
    protocol: "keyspace/space",
    version: 2,
  },
  "layout store/engine/wire messageLayout > <read-ahead>": {
    protocol: "keyspace/space",
    version: 2,
  },
  "layout store/engine/wire messageLayout > <which-witnesses>": {
    protocol: "keyspace/space",
    version: 2,
  },
  "layout store/engine/wire messageLayout > <witnesses>": {
    protocol: "keyspace/space",
    version: 2,
  },
  "layout store/engine/wire messageLayout > <read-witnessed>": {
    protocol: "keyspace/space",
    version: 2,
  },
  "layout store/engine/wire messageLayout > <witness>": {
    protocol: "keyspace/space",
    version: 2,
  },
  "layout store/engine/wire messageLayout > <witnessed>": {
    protocol: "keyspace/space",
    version: 2,
  },
  "message mosaik/streams > <age>": {
    announcedBy: "message mosaik/streams > <subscribe> > readsAge",
  },
  "message mosaik/streams > <subscribe> > consumerId": { lastRelease: "always sends it" },
  "section functions > value > served > [value] > recentPerSecond": {
    lastRelease: "always sends it",
  },
  "section functions > value > calledEarlier": { lastRelease: "always sends it" },
  "section keyspace.client > value > flows > [] > space": { lastRelease: "always sends it" },
  "section keyspace.client > value > recorders": { lastRelease: "always sends it" },
  "section streams > value > produced > [value] > recentPerSecond": {
    lastRelease: "always sends it",
  },
  "section streams > value > produced > [value] > losses": { lastRelease: "always sends it" },
  "section streams > value > produced > [value] > losses > [] > consumerKey": {
    lastRelease: "always sends it",
  },
  "section streams > value > produced > [value] > groups > [] > lostLastHour": {
    lastRelease: "always sends it",
  },
  "section streams > value > consumed > [value] > key": { lastRelease: "always sends it" },
  "section streams > value > consumed > [value] > taken": { lastRelease: "always sends it" },
  "section streams > value > consumed > [value] > gapsLastHour": { lastRelease: "always sends it" },
  "section streams > value > consumed > [value] > gapsFrom": { lastRelease: "always sends it" },
};
