import { AckPolicy, jetstream, jetstreamManager } from "@nats-io/jetstream";
import { connect } from "@nats-io/transport-node";
import { type Mail, onlyEvents, type Store } from "../calls.ts";

const name = "events";
const timeout = 30_000;

/** A stream in files with three replicas, and a durable consumer that acknowledges each event. */
export async function openJetStream(ports: readonly number[]): Promise<Store> {
  const connectTo = (number: number) => connect({ servers: `127.0.0.1:${ports[number]}` });
  const manager = await jetstreamManager(await connectTo(0), { timeout });
  const { cluster } = await manager.streams.add({ name, subjects: [name], num_replicas: 3 });
  const client = jetstream(await connectTo(Number(cluster?.leader?.slice(1))), { timeout });
  return {
    ...onlyEvents,
    add: (mail) => client.publish(name, JSON.stringify(mail)),
    async work(onStart) {
      await manager.consumers.add(name, { durable_name: name, ack_policy: AckPolicy.Explicit });
      const consumer = await client.consumers.get(name, name);
      return consumer.consume({
        callback(message) {
          onStart(message.json<Mail>());
          message.ack();
        },
      });
    },
    async unfinishedJobs() {
      // The consumer's own counts of pending events can be 0 before it has seen the latest appends.
      const { state } = await manager.streams.info(name);
      const { ack_floor } = await manager.consumers.info(name, name);
      return state.last_seq - ack_floor.stream_seq;
    },
  };
}
