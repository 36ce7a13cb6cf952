import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { Agent, createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { createNode, defineFunction } from "mosaik";
import { z } from "zod";
import { keepPending } from "../keep-pending.ts";
import type { Answers } from "../processes/calls.ts";
import { cpuUs } from "../processes/clock.ts";
import { serveCalls } from "../processes/serve.ts";
import { quantile } from "../statistics.ts";
import { type UploadCalls, type UploadSideName, uploadBytes } from "./uploads.ts";

/** Sends a file to a handler, and resolves to the handler's checksum of it. */
type Upload = (name: string, data: Uint8Array<ArrayBuffer>) => Promise<number>;

interface UploadSide {
  /** Starts a handler, and returns its address. */
  serve(): Promise<string>;
  connect(addresses: readonly string[]): Promise<Upload>;
}

/** Depends on the name, the length and both ends of the bytes, and costs nothing. */
function checksumOf(name: string, data: Uint8Array): number {
  return name.length + data.byteLength + (data[0] ?? 0) + (data.at(-1) ?? 0);
}

const Save = defineFunction("save", {
  input: z.object({ name: z.string(), data: z.instanceof(Uint8Array) }),
  output: z.object({ checksum: z.number() }),
});

const start = (seeds: readonly string[]) =>
  createNode({ network: "bench", seeds, listen: ["127.0.0.1:0"], mdns: false });

const ours: UploadSide = {
  async serve() {
    const node = await start([]);
    node.functions.serve(Save, ({ name, data }) => ({ checksum: checksumOf(name, data) }));
    return node.addresses[0] ?? "";
  },
  async connect(addresses) {
    const { functions } = await start(addresses);
    await functions.when.available(Save, { atLeast: addresses.length });
    return async (name, data) => (await functions.call(Save, { name, data })).checksum;
  },
};

/** The bytes are the body of a request, and the name is its path. Connections are kept alive. */
const http: UploadSide = {
  async serve() {
    const server = createServer({ keepAliveTimeout: 0 }, (incoming, response) => {
      const chunks: Buffer[] = [];
      incoming.on("data", (chunk: Buffer) => chunks.push(chunk));
      incoming.on("end", () => {
        const checksum = checksumOf(incoming.url?.slice(1) ?? "", Buffer.concat(chunks));
        response.end(JSON.stringify({ checksum }));
      });
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    return String((server.address() as AddressInfo).port);
  },
  async connect(ports) {
    const agent = new Agent({ keepAlive: true });
    let turn = 0;
    return (name, data) =>
      new Promise((resolve, reject) => {
        const port = ports[turn++ % ports.length];
        const options = { agent, host: "127.0.0.1", port, method: "POST", path: `/${name}` };
        request(options, (response) => {
          let text = "";
          response.on("data", (chunk: Buffer) => {
            text += chunk;
          });
          response.on("end", () => resolve(JSON.parse(text).checksum));
        })
          .on("error", reject)
          .end(data);
      });
  },
};

/**
 * The bytes that this process has written and read so far, as the kernel counts them: with TLS records and
 * all framing, without TCP headers. Only Linux tells.
 */
function transferredBytes(): number | undefined {
  if (!existsSync("/proc/self/io")) return undefined;
  const counts = /^rchar: (\d+)\nwchar: (\d+)/.exec(readFileSync("/proc/self/io", "utf8"));
  return Number(counts?.[1]) + Number(counts?.[2]);
}

const sides = { ours, http };
const uploads = new Map<UploadSideName, Upload>();

const answers: Answers<UploadCalls> = {
  serve: ({ side }) => sides[side].serve(),
  connect: async ({ side, addresses }) => {
    uploads.set(side, await sides[side].connect(addresses));
    return null;
  },
  cpu: async () => cpuUs(),
  load: async ({ side, pending, ms }) => {
    const upload = uploads.get(side);
    if (upload === undefined) throw new Error(`${side} is not connected`);
    const data = new Uint8Array(randomBytes(uploadBytes));
    const [beforeUs, beforeBytes] = [cpuUs(), transferredBytes()];
    const { seconds, timesUs } = await keepPending(pending, ms, async (number) => {
      const name = `photo-${number}.jpg`;
      const checksum = await upload(name, data);
      if (checksum !== checksumOf(name, data)) throw new Error(`a wrong checksum for ${name}`);
    });
    const [calls, afterBytes] = [timesUs.length, transferredBytes()];
    const isCounted = beforeBytes !== undefined && afterBytes !== undefined;
    return {
      callsPerSecond: calls / seconds,
      calls,
      p50us: quantile(timesUs, 0.5),
      p99us: quantile(timesUs, 0.99),
      cpuUs: (cpuUs() - beforeUs) / calls,
      ...(isCounted && { wireBytes: (afterBytes - beforeBytes) / calls }),
    };
  },
};

serveCalls<UploadCalls>(async () => answers, ["load", "cpu"]);
