import type { LogFacts } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { warningIntervalMs } from "./config.ts";
import type { TopicIdentity } from "./rights.ts";

/** A warning about a topic. Its facts have `grant` if a right is missing, and `codec` if a peer uses another codec. */
export interface TopicWarning {
  readonly message: string;
  readonly facts: LogFacts;
}

/** The warnings about one topic. Each is repeated only after a while, because its cause may recur with every message. */
export class Warnings {
  /** Gets each warning that is logged. */
  listener: ((warning: TopicWarning) => void) | undefined;
  readonly #context: Pick<ServiceContext, "clock" | "log">;
  readonly #topic: Pick<TopicIdentity, "kind" | "name">;
  readonly #quietUntil = new Map<string, number>();

  constructor(
    context: Pick<ServiceContext, "clock" | "log">,
    topic: Pick<TopicIdentity, "kind" | "name">,
  ) {
    this.#context = context;
    this.#topic = topic;
  }

  /** `message` must be one of a few fixed texts. */
  warn(message: string, facts: LogFacts): void {
    const now = this.#context.clock.monotonic();
    if (now < (this.#quietUntil.get(message) ?? now)) return;
    this.#quietUntil.set(message, now + warningIntervalMs);
    this.#context.log.warn(message, { [this.#topic.kind]: this.#topic.name, ...facts });
    this.listener?.({ message, facts });
  }
}
