import { connect } from "@nats-io/transport-node";
import { type CallSide, checkedPriceOf } from "../calls.ts";

/** NATS request/reply: a queue group of handlers behind one server, plain TCP. */
export const natsSide: CallSide = {
  async serve(_, server) {
    const nats = await connect({ servers: server });
    nats.subscribe("quote", {
      queue: "handlers",
      callback: (error, message) => {
        if (error === null) message.respond(JSON.stringify(checkedPriceOf(message.json())));
      },
    });
    await nats.flush();
    return server;
  },
  async connect([server = ""]) {
    const nats = await connect({ servers: server });
    return async (order) => {
      const answer = await nats.request("quote", JSON.stringify(order), { timeout: 10_000 });
      return answer.json();
    };
  },
};
