import {
  credentials,
  makeGenericClientConstructor,
  Server,
  ServerCredentials,
  type ServiceDefinition,
} from "@grpc/grpc-js";
import { type CallSide, checkedPriceOf, type Order, type Price } from "../calls.ts";

const encode = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));
const decode = (bytes: Buffer) => JSON.parse(bytes.toString("utf8"));
const service: ServiceDefinition = {
  quote: {
    path: "/Pricing/Quote",
    requestStream: false,
    responseStream: false,
    requestSerialize: encode,
    requestDeserialize: decode,
    responseSerialize: encode,
    responseDeserialize: decode,
  },
};
const Client = makeGenericClientConstructor(service, "Pricing");

/** gRPC of `@grpc/grpc-js`: a client for each handler, in turns; plain HTTP/2, values as JSON. */
export const grpcSide: CallSide = {
  async serve() {
    const server = new Server();
    server.addService(service, {
      quote: (call: { request: Order }, answer: (error: null, price: Price) => void) =>
        answer(null, checkedPriceOf(call.request)),
    });
    return new Promise((resolve, reject) => {
      server.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (error, port) =>
        error === null ? resolve(`127.0.0.1:${port}`) : reject(error),
      );
    });
  },
  async connect(addresses) {
    const clients = addresses.map((address) => new Client(address, credentials.createInsecure()));
    let turn = 0;
    return (order) =>
      new Promise((resolve, reject) => {
        const client = clients[turn++ % clients.length];
        client?.["quote"]?.(order, (error: Error | null, price: Price) =>
          error === null ? resolve(price) : reject(error),
        );
      });
  },
};
