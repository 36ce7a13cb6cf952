import type { ProblemPages } from "./page.ts";

/** The problems of event logs, views and recorders. */
export const eventLogPages: ProblemPages = {
  "log.events-missed": {
    text: [
      "**Data loss.** The retention has removed events before the group came to them. Start or speed up its workers. One of them is told about the gap, which becomes a dead letter unless it has `onGap`.",
    ],
  },
  "log.at-risk": {
    text: [
      "Its backlog takes up half of what the log retains, by age or by bytes (estimated from the average size of an event). Look at `mosaik event-logs show LOG`, and add workers or raise `retain`.",
    ],
  },
  "log.no-worker": {
    text: [
      "An event has waited for five minutes. Start a worker, or delete a group that is no longer used with `mosaik event-logs delete-group LOG NAME`.",
    ],
  },
  "log.out-of-room": {
    text: [
      "The space is full, and the reserve has no room for more retries or dead letters, so it takes no further event. Make room, or fix or remove those events. A shorter retention would remove events that it still needs.",
    ],
    see: ["When a space is full"],
  },
  "log.held-up": {
    text: [
      "So many events wait for a retry or for their keys that it has reached a limit, and takes no further event. The problem names that limit. Fix what makes the events fail or wait, or discard them.",
    ],
  },
  "log.stuck-handlers": {
    text: [
      "Handlers have ignored their aborted signal for their `leaseMs`. They keep their slots, but no longer their keys. Restart those workers, and pass `run.signal` to what the handler waits for.",
    ],
  },
  "log.declined": {
    text: [
      "An event has been declined for a minute. Read the reasons with `mosaik queues jobs 'LOG#NAME' --state declined`, then roll back or deploy a release that can read it.",
    ],
  },
  "log.dead-letters": {
    text: [
      "Read their errors with `mosaik queues jobs 'LOG#NAME'`, then retry or remove them. They do not expire. It is a warning if the group has ever missed events.",
    ],
  },
  "view.stopped": {
    text: ["Its node's log says why. Fix that, and restart the node."],
  },
  "view.lacks-producer": {
    text: [
      "A producer of its stream has refused it or been out of reach for ten seconds, or `producers` gives it no source. The message says why. Read the log of that producer and check the connection, or leave it out with the option `peers` of `fold()`. The problem ends when the producer answers or leaves.",
    ],
    see: ["Views and recordings"],
  },
  "view.unsaved": {
    text: [
      "Its node's log says why. Fix that before the retention removes the unsaved events, or the view will not survive a restart. The problem ends when any node saves.",
    ],
    see: ["Views and recordings"],
  },
  "view.changed": {
    text: [
      "Its checkpoint was written by code with other results. Give the changed view a higher `version`, with `previous` and `migrate`.",
    ],
    see: ["Views and recordings"],
  },
  "view.waiting": {
    text: [
      "This node cannot store the converted checkpoint. Start the new version on a node that has the grant, or make room in the space.",
    ],
    see: ["Views and recordings"],
  },
  "recorder.stalled": {
    text: ["Its node's log says why. The recorder keeps trying."],
  },
  "recorder.items-missing": {
    text: [
      "**Data loss:** a recorder has skipped items that no recorder had. Run a second recorder, or let the producers keep more with `recent` and `lag`. The problem ends after five minutes, and a recorder with `onGap` does not report it.",
    ],
    see: ["Views and recordings"],
  },
  "recorder.public-log": {
    text: [
      "A data node lets every peer read the log, so the recorder appends nothing. Restrict the log, or pass `public: true`.",
    ],
    see: ["Views and recordings"],
  },
};
