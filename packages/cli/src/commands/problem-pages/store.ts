import type { ProblemPages } from "./page.ts";

/** The problems of the store and its disks. */
export const storePages: ProblemPages = {
  "data.missing": {
    text: [
      "The space exists or clients need it, but no data node that answers has a copy. Start the data nodes that held it, and check their seeds. If the space has never existed, start data nodes for it, or correct `space` in the application.",
      "Only if all their disks are lost for good, run `mosaik data recreate SPACE`, and restore a backup. **The space then starts without data, and an old disk that returns causes a split brain.** Start the founders without `--join-only` only if the network is new or every disk is lost.",
    ],
    see: ["Lost space", "Deploy on three machines"],
  },
  "data.unserved": {
    text: [
      "The data nodes have a leader, but something else is missing, which the evidence names. Read the warnings in their logs.",
    ],
  },
  "data.full": {
    text: [
      "Writes that grow the data fail with `QUOTA_EXCEEDED`, while reads, deletes and other writes keep working. Existing jobs keep starting until their results have used up the reserve above the quota.",
      "**First start or replace any data node that is down**, because a restart of another one can cost the majority. Then restart the data nodes one by one with a higher `--quota` or `quotaBytes`, or delete data. `mosaik collections ls` shows the largest collections.",
    ],
    see: ["When a space is full"],
  },
  "data.nearly-full": {
    text: [
      "The data has reached 80 % of its quota.",
      "**First start or replace any data node that is down**, because a restart of another one can cost the majority. Then restart the data nodes one by one with a higher `--quota` or `quotaBytes`, or delete data.",
    ],
    see: ["When a space is full"],
  },
  "data.lost": {
    text: [
      "**Data loss.** The data nodes started again with nothing, and running clients refuse to continue. Bring the former disks back, or restore a backup. To continue without the data, restart those clients.",
    ],
    see: ["Restore after all disks were lost"],
  },
  "data.split": {
    text: ["Two sets of data nodes have started it. Their logs say how to keep one."],
    see: ["Split brain"],
  },
  "data.mixed-storage": {
    text: ['They never share their data. Restart those in memory without `data: "memory"`.'],
  },
  "data.refused": {
    text: [
      "Its folder belongs to other data, or it would mix memory and disk. Its log says which. Compare its options `dir` and `data` with those of the other data nodes.",
    ],
  },
  "data.placement": {
    text: [
      "It lacks founders, no data node has room for a replica, or a copy has stood still for two minutes. `mosaik doctor` says which, and what to do.",
    ],
    see: ["Where a space lives"],
  },
  "data.replicas-failing": {
    text: ["Check its disk, and read the error in its log."],
  },
  "data.one-failure-domain": {
    text: [
      "One domain holds the majority of its voters. Start data nodes in other domains that list the space and have room for it, or choose a number of `replicas` that can be spread. It is a notice if the data nodes name only two domains.",
    ],
    see: ["Where a space lives"],
  },
  "data.move-unfinished": {
    text: [
      "It began over a minute ago, and what it takes cannot be used in full until it ends. Its command is still at work, or one of its spaces does not answer. Wait, or call it off with `mosaik data move --cancel --to SPACE`.",
      "Once the data has moved, the move can no longer be called off, and it finishes when both spaces answer. It is a warning if only a copy is left to remove.",
    ],
  },
  "data.removed": {
    text: [
      "Its `dir` was removed or replaced while it runs, so what it stores is lost when it stops. If no other node has its data, make a backup first. Restart it, and stop no other data node until it has caught up.",
    ],
    see: ["Backup"],
  },
  "disk.hung": {
    text: [
      "A write has waited for 10 seconds. Repair or replace the disk (the process may need SIGKILL), and stop no other member until then. It is an error if writes have stopped. A fast disk that hangs all at once can freeze its process instead, which then disappears.",
    ],
    see: ["Replace a machine"],
  },
  "disk.needs-attention": {
    text: [
      "If it is nearly full, free space, because the member halts on a full disk. If it is slow, use a faster or dedicated disk, because writes may wait for it.",
    ],
  },
  "disk.damaged": {
    text: [
      "Groups get the data from other members. Check the disk, and replace it if this happens again.",
    ],
    see: ["A damaged or full disk"],
  },
};
