import { type ClientHttp2Session, connect } from "node:http2";
import { BinaryReader, BinaryWriter } from "@bufbuild/protobuf/wire";

/**
 * A minimal client of one member of etcd: gRPC over one HTTP/2 connection of Node's own. With the general gRPC
 * library for Node, the same etcd answers half as many requests a second, because that library takes three times the
 * processor time. The numbers of the fields are those of etcd's `rpc.proto`.
 */
export class BareEtcdClient {
  readonly #address: string;
  #session: ClientHttp2Session | undefined;

  constructor(address: string) {
    this.#address = address;
  }

  /** The role of the member. It is `none` while the member is not up, or knows no leader. */
  async role(): Promise<"leader" | "follower" | "none"> {
    const asking = this.#call("etcdserverpb.Maintenance/Status", new BinaryWriter());
    const status = await asking.then(fieldsOf, () => undefined);
    if (status === undefined || status.number(4) === "0") return "none";
    return status.number(4) === fieldsOf(status.bytes(1)).number(2) ? "leader" : "follower";
  }

  async put(key: string, value: Uint8Array): Promise<void> {
    const request = new BinaryWriter().tag(1, 2).string(key).tag(2, 2).bytes(value);
    await this.#call("etcdserverpb.KV/Put", request);
  }

  /** Reads a key, and returns the answer without decoding it. */
  range(key: string, consistency: "strong" | "weak"): Promise<Uint8Array> {
    const request = new BinaryWriter().tag(1, 2).string(key);
    if (consistency === "weak") request.tag(7, 0).bool(true); // serializable
    return this.#call("etcdserverpb.KV/Range", request);
  }

  /** The revision of the store, which rises with every write. */
  async revision(): Promise<number> {
    return Number(fieldsOf(fieldsOf(await this.range("k", "strong")).bytes(1)).number(3));
  }

  /** Grants a lease that nobody renews, and returns its id. */
  async grantLease(seconds: number): Promise<string> {
    const request = new BinaryWriter().tag(1, 0).int64(seconds);
    return fieldsOf(await this.#call("etcdserverpb.Lease/LeaseGrant", request)).number(2);
  }

  /** Ends a lease, which deletes its keys. */
  async revokeLease(lease: string): Promise<void> {
    await this.#call("etcdserverpb.Lease/LeaseRevoke", new BinaryWriter().tag(1, 0).uint64(lease));
  }

  /** Creates a key under a lease unless the key exists, and returns whether it did. */
  async create(key: string, lease: string): Promise<boolean> {
    const isAbsent = new BinaryWriter().tag(2, 0).int32(1).tag(3, 2).string(key).tag(5, 0).int64(0);
    const put = new BinaryWriter().tag(1, 2).string(key).tag(3, 0).uint64(lease);
    const step = new BinaryWriter().tag(2, 2).bytes(put.finish());
    const request = new BinaryWriter().tag(1, 2).bytes(isAbsent.finish());
    request.tag(2, 2).bytes(step.finish());
    return fieldsOf(await this.#call("etcdserverpb.KV/Txn", request)).number(2) === "1";
  }

  close(): void {
    this.#session?.destroy();
  }

  #connected(): ClientHttp2Session {
    if (this.#session === undefined || this.#session.closed || this.#session.destroyed) {
      this.#session = connect(this.#address);
      this.#session.on("error", () => undefined); // each call says so
    }
    return this.#session;
  }

  #call(method: string, request: BinaryWriter): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const stream = this.#connected().request({
        ":method": "POST",
        ":path": `/${method}`,
        "content-type": "application/grpc",
        te: "trailers",
      });
      const chunks: Buffer[] = [];
      let status: unknown;
      const noteStatus = (headers: Record<string, unknown>): void => {
        status ??= headers["grpc-status"];
      };
      stream.on("response", noteStatus);
      stream.on("trailers", noteStatus);
      stream.on("data", (chunk: Buffer) => chunks.push(chunk));
      stream.on("error", reject);
      stream.on("close", () => {
        if (status === "0") resolve(Buffer.concat(chunks).subarray(frameBytes));
        else reject(new Error(`${method} ended with status ${status}`));
      });
      stream.end(framed(request.finish()));
    });
  }
}

/** A message of gRPC stands after a byte that says it is not compressed, and its length. */
const frameBytes = 5;

function framed(message: Uint8Array): Uint8Array {
  const frame = new Uint8Array(frameBytes + message.byteLength);
  new DataView(frame.buffer).setUint32(1, message.byteLength);
  frame.set(message, frameBytes);
  return frame;
}

/** The fields of a message, by their numbers; 0 or nothing where one is not there. */
function fieldsOf(message: Uint8Array): {
  bytes(field: number): Uint8Array;
  number(field: number): string;
} {
  const found = new Map<number, Uint8Array | string>();
  const reader = new BinaryReader(message);
  while (reader.pos < reader.len) {
    const [field, wireType] = reader.tag();
    if (wireType === 0) found.set(field, String(reader.uint64()));
    else if (wireType === 2) found.set(field, reader.bytes());
    else reader.skip(wireType);
  }
  return {
    bytes(field) {
      const known = found.get(field);
      return known instanceof Uint8Array ? known : new Uint8Array(0);
    },
    number(field) {
      const known = found.get(field);
      return typeof known === "string" ? known : "0";
    },
  };
}
