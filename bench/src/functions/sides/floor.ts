import { connectFloor, serveFloor } from "../../floor.ts";
import { makeCertificate } from "../../streams/certificate.ts";
import { type CallSide, priceOf } from "../calls.ts";

/** The floor, whose handlers take turns and only send the order back. It allows one call at a time. */
export const floorSide: CallSide = {
  serve: async () => JSON.stringify(await serveFloor({ certificate: await makeCertificate() })),
  async connect(addresses) {
    const handlers = await Promise.all(addresses.map((one) => connectFloor(JSON.parse(one))));
    return async (order) => {
      const ask = handlers[order.count % handlers.length];
      if (ask === undefined) throw new Error("the floor has no handler");
      return priceOf(JSON.parse(await ask("read", JSON.stringify(order))));
    };
  },
};
