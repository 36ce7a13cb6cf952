import { once } from "node:events";
import { constants, mkdirSync, openSync, write, writeFileSync, writeSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { connect, createServer, type TLSSocket } from "node:tls";
import { type Client, membersCount, type Side, valueBytes } from "../side.ts";

/** A command: a key and its value. */
const commandBytes = 4 + valueBytes;
/** The log is a file of this size, written round and round. */
const fileBytes = 16 * 2 ** 20;
/** A message: its kind in a byte, a number in six. Commands follow `submit` and `append`, as many as it says. */
const headBytes = 7;
const kinds = { submit: 0, committed: 1, append: 2, durable: 3 } as const;

/**
 * The least that a replicated write needs in Node: a fixed leader sends commands over node:tls, all write them
 * through to the disk, and a majority confirms. No elections, checksums, sessions or state.
 */
export const tlsSide: Side = {
  async open({ addresses, directory }) {
    const log = new Log(directory);
    const [leader] = addresses;
    if (leader !== undefined) {
      const { port, cert } = JSON.parse(leader);
      const socket = connect({
        host: "127.0.0.1",
        port,
        ca: cert,
        checkServerIdentity: () => undefined,
      });
      await once(socket, "secureConnect");
      return new Follower(socket, log);
    }
    const { makeCertificate } = await import("../../streams/certificate.ts");
    const certificate = await makeCertificate();
    const server = createServer({ ...certificate, minVersion: "TLSv1.3" }).listen(0, "127.0.0.1");
    await once(server, "listening");
    const { port } = server.unref().address() as AddressInfo; // it listens on TCP
    const member = new Leader(JSON.stringify({ port, cert: certificate.cert }), log);
    server.on("secureConnection", (socket) => member.add(socket));
    return member;
  },
};

/** A file whose blocks exist already, so that a write changes no metadata; nothing without a directory. */
class Log {
  readonly #file: number | undefined;
  #end = 0;

  constructor(directory: string) {
    if (directory === "") return;
    const path = join(directory, "log");
    mkdirSync(directory, { recursive: true });
    writeFileSync(path, new Uint8Array(fileBytes), { flush: true });
    this.#file = openSync(path, constants.O_RDWR | constants.O_DSYNC);
  }

  /** Calls `done` when the bytes are durable; without it, blocks until then. */
  append(bytes: Buffer, done?: () => void): void {
    if (this.#file === undefined) return done?.();
    const at = this.#end + bytes.length > fileBytes ? 0 : this.#end;
    this.#end = at + bytes.length;
    if (done === undefined) return void writeSync(this.#file, bytes, 0, bytes.length, at);
    write(this.#file, bytes, 0, bytes.length, at, (error) => {
      if (error) throw error;
      done();
    });
  }
}

/** Gathers the writes of one turn of the event loop. */
abstract class Member implements Client {
  abstract readonly address: string;
  #gathered: (() => void)[] = [];

  abstract isWhole(): Promise<boolean>;
  abstract leads(): Promise<boolean>;
  abstract written(): Promise<number>;
  /** Calls `done` when so many more commands are committed. */
  protected abstract submit(count: number, done: () => void): void;

  write(): Promise<void> {
    if (this.#gathered.length === 0) {
      setImmediate(() => {
        const batch = this.#gathered;
        this.#gathered = [];
        this.submit(batch.length, () => {
          for (const resolve of batch) resolve();
        });
      });
    }
    return new Promise((resolve) => this.#gathered.push(resolve));
  }

  /** It has no state; only its writes are measured. */
  async read(): Promise<void> {}

  async close(): Promise<void> {}
}

class Leader extends Member {
  readonly address: string;
  readonly #log: Log;
  /** The number of durable commands of each follower. */
  readonly #followers = new Map<TLSSocket, number>();
  readonly #waiting: { readonly end: number; readonly done: () => void }[] = [];
  #appended = 0;
  #durable = 0;
  #isWriting = false;

  constructor(address: string, log: Log) {
    super();
    this.address = address;
    this.#log = log;
  }

  add(socket: TLSSocket): void {
    this.#followers.set(socket, 0);
    listen(socket, (messages) => {
      for (const { kind, number } of messages) {
        if (kind === kinds.durable) this.#followers.set(socket, number);
        else this.submit(number, () => socket.write(message(kinds.committed, this.#appended)));
      }
      this.#commit();
    });
  }

  isWhole = async (): Promise<boolean> => this.#followers.size === membersCount - 1;
  leads = async (): Promise<boolean> => true;
  written = async (): Promise<number> => this.#appended;

  protected submit(count: number, done: () => void): void {
    this.#appended += count;
    this.#waiting.push({ end: this.#appended, done });
    this.#persist();
    const append = message(kinds.append, count);
    for (const socket of this.#followers.keys()) socket.write(append);
  }

  #persist(): void {
    const end = this.#appended;
    if (this.#isWriting || end === this.#durable) return;
    this.#isWriting = true;
    this.#log.append(Buffer.alloc((end - this.#durable) * commandBytes, 7), () => {
      this.#isWriting = false;
      this.#durable = end;
      this.#persist();
      this.#commit();
    });
  }

  #commit(): void {
    const all = [this.#durable, ...this.#followers.values()].sort((a, b) => b - a);
    const committed = all[membersCount >> 1] ?? 0;
    while ((this.#waiting[0]?.end ?? Number.POSITIVE_INFINITY) <= committed)
      this.#waiting.shift()?.done();
  }
}

class Follower extends Member {
  readonly address = "";
  readonly #socket: TLSSocket;
  readonly #waiting: ((written: number) => void)[] = [];

  constructor(socket: TLSSocket, log: Log) {
    super();
    this.#socket = socket;
    let durable = 0;
    listen(socket, (messages) => {
      let count = 0;
      for (const { kind, number } of messages) {
        if (kind === kinds.append) count += number;
        else this.#waiting.shift()?.(number);
      }
      if (count === 0) return;
      log.append(Buffer.alloc(count * commandBytes, 7));
      durable += count;
      socket.write(message(kinds.durable, durable));
    });
  }

  isWhole = async (): Promise<boolean> => true;
  leads = async (): Promise<boolean> => false;
  written = (): Promise<number> => new Promise((resolve) => this.submit(0, resolve));

  protected submit(count: number, done: (written: number) => void): void {
    this.#waiting.push(done);
    this.#socket.write(message(kinds.submit, count));
  }
}

function sizeOf(kind: number, number: number): number {
  return headBytes + (kind === kinds.submit || kind === kinds.append ? number * commandBytes : 0);
}

function message(kind: number, number: number): Buffer {
  const bytes = Buffer.allocUnsafe(sizeOf(kind, number)).fill(7);
  bytes.writeUIntBE(number, bytes.writeUInt8(kind), 6);
  return bytes;
}

/** Passes on the whole messages of each chunk. */
function listen(
  socket: TLSSocket,
  take: (messages: readonly { readonly kind: number; readonly number: number }[]) => void,
): void {
  let rest: Buffer = Buffer.alloc(0);
  socket.setNoDelay(true).unref();
  socket.on("error", () => socket.destroy());
  socket.on("data", (chunk: Buffer) => {
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    const messages = [];
    while (rest.length >= headBytes) {
      const [kind, number] = [rest.readUInt8(0), rest.readUIntBE(1, 6)];
      if (rest.length < sizeOf(kind, number)) break;
      messages.push({ kind, number });
      rest = rest.subarray(sizeOf(kind, number));
    }
    take(messages);
  });
}
