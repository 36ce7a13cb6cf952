// The floor is what Node.js needs for one operation at a time without any library: a round trip over TLS, and for a
// write one synced write. A message is one TLS record and only one is in flight, so it needs no framing.
import { once } from "node:events";
import { constants, fsyncSync, openSync, writeSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { connect, createServer } from "node:tls";
import type { Certificate } from "./streams/certificate.ts";

/** Where a server of the floor listens, and its certificate. */
export interface FloorAddress {
  readonly port: number;
  readonly cert: string;
}

/** How a server of the floor is started. */
export interface FloorPlace {
  readonly certificate: Certificate;
  /** The file that it syncs writes to. Without a file, it only answers reads. */
  readonly file?: string;
  /** The server that must also have synced a write before it is answered. */
  readonly follower?: FloorAddress | undefined;
}

/** Sends a text to a server, and returns it once the server has sent it back. */
export type AskFloor = (kind: "read" | "write", text: string) => Promise<string>;

const fileBytes = 8 * 2 ** 20;
const writeMark = "w".charCodeAt(0);

/** Starts a server that sends each message back, after it has synced it if it is a write. */
export async function serveFloor(place: FloorPlace): Promise<FloorAddress> {
  const { certificate, file, follower } = place;
  const append = file === undefined ? undefined : openLog(file);
  const askFollower = follower && (await connectFloor(follower));
  const server = createServer(certificate, (socket) => {
    socket.setNoDelay(true).on("error", () => socket.destroy());
    socket.on("data", async (message: Buffer) => {
      if (message[0] === writeMark) {
        if (append === undefined) throw new Error("this server of the floor has no file");
        const copied = askFollower?.("write", message.toString("utf8", 1));
        append(message);
        if (copied !== undefined) await copied;
      }
      socket.write(message);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo; // It listens on TCP.
  return { port, cert: certificate.cert };
}

/** Connects to a server. A call fails if the answer is not its own message. */
export async function connectFloor({ port, cert }: FloorAddress): Promise<AskFloor> {
  const socket = connect({ host: "127.0.0.1", servername: "localhost", port, ca: cert });
  await once(socket, "secureConnect");
  let onAnswer: (answer: string) => void;
  socket.setNoDelay(true).on("data", (answer: Buffer) => onAnswer(answer.toString()));
  return (kind, text) =>
    new Promise((resolve, reject) => {
      const message = kind.charAt(0) + text;
      onAnswer = (answer) =>
        answer === message ? resolve(text) : reject(new Error(`a wrong answer: ${answer}`));
      socket.write(message);
    });
}

/** The file is filled first and then overwritten in a circle, so that a sync has no metadata to write. */
function openLog(path: string): (message: Buffer) => void {
  const filling = openSync(path, "w");
  // One large write can leave large pages in the cache, which a sync writes as a whole.
  const page = Buffer.alloc(4_096);
  for (let at = 0; at < fileBytes; at += page.length) writeSync(filling, page);
  fsyncSync(filling);
  const file = openSync(path, constants.O_WRONLY | constants.O_DSYNC);
  let offset = 0;
  return (message) => {
    if (offset + message.length > fileBytes) offset = 0;
    offset += writeSync(file, message, 0, message.length, offset);
  };
}
