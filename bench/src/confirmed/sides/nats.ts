import { connect } from "@nats-io/transport-node";
import { type ConfirmingProducer, retainedBytes } from "../calls.ts";

const subject = "items";
const timeout = 30_000;

/**
 * A stream of JetStream in files. Publishing to it is a request whose answer is the acknowledgement, which is what the
 * JetStream client sends too.
 */
export async function openNats(address: string): Promise<ConfirmingProducer> {
  const nats = await connect({ servers: address });
  const ask = async <Answer>(to: string, payload: Uint8Array | string): Promise<Answer> => {
    const answer = (await nats.request(to, payload, { timeout })).json<
      Answer & { error?: object }
    >();
    if (answer.error !== undefined) throw new Error(`JetStream: ${JSON.stringify(answer.error)}`);
    return answer;
  };
  const config = { name: "items", subjects: [subject], storage: "file", max_bytes: retainedBytes };
  await ask("$JS.API.STREAM.CREATE.items", JSON.stringify(config));
  return {
    send: (item) => ask(subject, item),
    stored: async () =>
      (await ask<{ state: { last_seq: number } }>("$JS.API.STREAM.INFO.items", "")).state.last_seq,
  };
}
