import type { LogFacts, Logger } from "@mosaik/primitives";
import type { ServiceContext } from "./service.ts";

/** Returns a context that adds `always` to the facts of every log line, for one of several parts that are alike. */
export function withFacts(context: ServiceContext, always: LogFacts | undefined): ServiceContext {
  if (always === undefined) return context;
  const { diagnostics } = context;
  const log = logWithFacts(context.log, always);
  return {
    ...context,
    log,
    diagnostics: {
      addTransfer: (...given) => diagnostics.addTransfer(...given),
      addSection: (...given) => diagnostics.addSection(...given),
      addAction: (...given) => diagnostics.addAction(...given),
      addSameUserAction: (...given) => diagnostics.addSameUserAction(...given),
      emit: (...given) => diagnostics.emit(...given),
      problems: (own = log) => diagnostics.problems(own),
    },
  };
}

function logWithFacts(log: Logger, always: LogFacts): Logger {
  return {
    error: (message, facts) => log.error(message, { ...always, ...facts }),
    warn: (message, facts) => log.warn(message, { ...always, ...facts }),
    info: (message, facts) => log.info(message, { ...always, ...facts }),
    debug: (message, facts) => log.debug(message, { ...always, ...facts }),
    child: (name) => logWithFacts(log.child(name), always),
  };
}
