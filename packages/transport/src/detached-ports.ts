import type { LogFacts, Logger, LogLevel } from "@mosaik/primitives";
import { detached, inspectable } from "@mosaik/primitives/internal";
import type { PeerNames } from "./peer-names.ts";

/**
 * Wraps the logger of a program so that it is called outside the context of any request. Otherwise a logger that
 * adds the current request to each line would attribute the node's lines to whichever request set off the work.
 *
 * The fact `error` is often what a callback threw. It is made safe to examine, so that logging it cannot throw.
 * Peer ids in the message get names. A fact keeps the id, which no peer can forge, and gets the name beside it.
 */
export function detachedLogger(log: Logger, names: PeerNames): Logger {
  const at =
    (level: LogLevel) =>
    (...line: [message: string, facts?: LogFacts]) => {
      const [message, facts] = line;
      line[0] = names.inText(message);
      if (facts !== undefined) line[1] = readableFacts(facts, names);
      detached(() => log[level](...line));
    };
  return {
    error: at("error"),
    warn: at("warn"),
    info: at("info"),
    debug: at("debug"),
    child: (name) => detachedLogger(log.child(name), names),
  };
}

function readableFacts(facts: LogFacts, names: PeerNames): LogFacts {
  const readable: Record<string, unknown> = {};
  for (const [name, fact] of Object.entries(facts)) {
    const peerName = typeof fact === "string" ? names.find(fact) : undefined;
    if (peerName !== undefined) readable[`${name}Name`] = peerName;
    readable[name] = name === "error" ? inspectable(fact) : fact;
  }
  return readable;
}
