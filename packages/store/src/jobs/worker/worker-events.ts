import { EventStream } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { workerEventsMax } from "../config.ts";
import { DeclineLog } from "./decline-log.ts";
import type { WorkerEvent } from "./worker-api.ts";

/** Passes the events of a worker to the readers of `worker.events()`, and logs declined jobs. */
export class WorkerEvents<Value> {
  readonly #streams = new Set<EventStream<WorkerEvent<Value>>>();
  readonly #declineLog: DeclineLog;
  #isClosed = false;

  constructor(context: ServiceContext, queue: string) {
    this.#declineLog = new DeclineLog(context, queue);
  }

  get hasReaders(): boolean {
    return this.#streams.size > 0;
  }

  read(signal: AbortSignal | undefined): AsyncIterableIterator<WorkerEvent<Value>> {
    const events = new EventStream<WorkerEvent<Value>>({
      backlogMax: workerEventsMax,
      lagged: (missed) => ({ kind: "lagged", missed }),
      onEnd: (stream) => this.#streams.delete(stream),
      signal,
    });
    if (this.#isClosed) events.end();
    if (!events.ended) this.#streams.add(events);
    return events;
  }

  emit(event: WorkerEvent): void {
    if (event.kind === "declined") this.#declineLog.note(event.id, event.reason);
    for (const stream of this.#streams) stream.push(event as WorkerEvent<Value>); // its value is from `format.eventValue`
  }

  close(): void {
    this.#isClosed = true;
    for (const stream of [...this.#streams]) stream.end();
  }
}
