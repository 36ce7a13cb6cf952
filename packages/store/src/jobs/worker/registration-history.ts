import type { Start } from "../../items/log-start.ts";
import type { StatedRules } from "../queue/operations/records/queue-head.ts";

/** What a worker remembers from one registration to the next. */
export class RegistrationHistory {
  #latest: { readonly rules: StatedRules | null } | undefined;
  #groupStart: Start | undefined;

  constructor(groupStart: Start | undefined) {
    this.#groupStart = groupStart;
  }

  get isEmpty(): boolean {
    return this.#latest === undefined;
  }

  /** The rules of the queue when the worker last registered, including those that its own definition omits. */
  get storedRules(): StatedRules | undefined {
    return this.#latest?.rules ?? undefined;
  }

  /** Where the worker's consumer group begins if that does not exist at the next registration. */
  get groupStart(): Start | undefined {
    return this.#groupStart;
  }

  add(registrationId: number, rules: StatedRules | null): void {
    this.#latest = { rules };
    // A restore can take the group away. It must then not skip what is appended until this worker is back.
    if (this.#groupStart?.kind === "latest")
      this.#groupStart = { kind: "version", version: registrationId };
  }
}
