import {
  call,
  countEntries,
  type EventLog,
  type EventLogDefinition,
  type EventStart,
  isMosaikError,
  type KeyspaceClient,
} from "mosaik/internal/adapters";
import { formatExactJson } from "./json-values.ts";
import { HttpProblem } from "./problem.ts";

/** A place between two events of a log, which any gateway can read on from. */
export interface LogPosition {
  /** The offset of the next event. */
  readonly offset: number;
  /** A version of the key space at which the log had the events before it. It reveals a drop or a restore. */
  readonly version: number;
}

/** The text of a position, as a part of a regular expression. */
export const positionPattern = "[0-9]{1,15}-[0-9]{1,16}";

/** The text of a position. It is the id of a server-sent event, and the `next` of a page. */
export function formatPosition({ offset, version }: LogPosition): string {
  return `${offset}-${version}`;
}

/** What a reader finds next in a log, and the position after it. */
export interface LogFinding {
  readonly kind: "item" | "gap" | "unreadable";
  readonly json: string;
  readonly next: LogPosition;
}

/** Reads one log for one request. */
export class LogCursor {
  readonly #client: KeyspaceClient;
  readonly #definition: EventLogDefinition<unknown>;
  readonly #log: EventLog<unknown>;
  readonly #signal: AbortSignal;

  constructor(
    client: KeyspaceClient,
    definition: EventLogDefinition<unknown>,
    log: EventLog<unknown>,
    signal: AbortSignal,
  ) {
    this.#client = client;
    this.#definition = definition;
    this.#log = log;
    this.#signal = signal;
  }

  /**
   * Turns `first`, `latest`, an offset or the text of a position into a position.
   *
   * @throws a problem for an offset beyond the end.
   */
  async locate(start: string): Promise<LogPosition> {
    const [place, version] = start.split("-");
    if (version !== undefined)
      return { offset: Number(place), version: Math.min(Number(version), Number.MAX_SAFE_INTEGER) };
    const { firstOffset, nextOffset } = await this.#log["~offsets"]({ signal: this.#signal });
    let offset = Number(place);
    if (place === "first") offset = firstOffset;
    if (place === "latest") offset = nextOffset;
    if (offset <= nextOffset) return this.#positionAt(offset);
    const detail = `There is no offset ${offset}. The next event gets the offset ${nextOffset}.`;
    throw new HttpProblem("NOT_FOUND", { detail });
  }

  /** @throws a problem if the log is no longer the log of a position, and whatever else keeps it from being read. */
  async check(position: LogPosition): Promise<void> {
    const events = this.#read(position, false);
    try {
      await events.next();
    } catch (error) {
      this.#obstacleOf(error);
    } finally {
      await events.return?.();
    }
  }

  /** Yields everything from a position on, and reads only when it is asked for more. @throws what `check` throws. */
  async *findings(start: LogPosition, follow: boolean): AsyncGenerator<LogFinding> {
    for (let position = start; ; ) {
      try {
        for await (const event of this.#read(position, follow)) {
          const { offset, version, at, id, key, missingBefore, value } = event;
          position = { offset: offset + 1, version };
          const missing = missingBefore > 0 && { missingBefore };
          const json = formatExactJson({ offset, at, id, key, ...missing, value });
          yield json === undefined
            ? { kind: "unreadable", json: JSON.stringify({ offset }), next: position }
            : { kind: "item", json, next: position };
        }
        return;
      } catch (error) {
        const { kind, facts, end } = this.#obstacleOf(error);
        const next = await this.#positionAt(end);
        // The obstacle may be from a page that a slow client has held since before a drop, which `next` would hide.
        await this.check(position);
        position = next;
        yield { kind, json: JSON.stringify(facts), next };
      }
    }
  }

  #read({ offset, version }: LogPosition, follow: boolean) {
    const start: EventStart =
      offset === 0 ? { offset } : { after: { offset: offset - 1, version } };
    return this.#log.read({ start, follow, signal: this.#signal });
  }

  /** Describes an error after which a reader can go on. @throws any other error. */
  #obstacleOf(error: unknown) {
    if (isMosaikError(error, "EVENTS_MISSED")) {
      const [from, to] = [Number(error.data["from"]), Number(error.data["to"])];
      return { kind: "gap", facts: { from, to }, end: to } as const;
    }
    if (isMosaikError(error, "UNREADABLE_VALUE") && "key" in error.data) {
      const offset = Number(error.data["key"]);
      return { kind: "unreadable", facts: { offset }, end: offset + 1 } as const;
    }
    // Without an offset, the whole key space is lost, which is not the fault of the request.
    if (isMosaikError(error, "DATA_LOST") && "offset" in error.data)
      throw new HttpProblem("POSITION_LOST");
    throw error;
  }

  /** Makes a position where no event tells its version. Any read tells the present version of the key space. */
  async #positionAt(offset: number): Promise<LogPosition> {
    const { name, kind, codec, space } = this.#definition;
    const reading = call({ name, kind, codec, space }, countEntries, null);
    const { point } = await this.#client.read(reading, { signal: this.#signal });
    return { offset, version: point.version };
  }
}
