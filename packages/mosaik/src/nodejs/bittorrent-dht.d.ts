/** The part of `bittorrent-dht` that a rendezvous uses; the package has no types. */
declare module "bittorrent-dht" {
  export interface MutableItem {
    readonly v: Uint8Array;
    readonly seq: number;
  }

  // biome-ignore lint/style/noDefaultExport: the package has no other
  export default class DHT {
    constructor(options: {
      /** `host:port` of known nodes. Default: public ones. */
      readonly bootstrap?: readonly string[] | false;
      readonly verify: (signature: Uint8Array, bytes: Uint8Array, publicKey: Uint8Array) => boolean;
    });
    on(event: "error" | "warning", listener: (error: Error) => void): this;
    listen(port: number, host: string, listening: () => void): void;
    address(): { readonly port: number };
    get(
      key: Uint8Array,
      options: { readonly salt: Uint8Array; readonly cache: boolean },
      done: (error: Error | null, item: MutableItem | null) => void,
    ): void;
    put(
      item: MutableItem & {
        readonly k: Uint8Array;
        readonly salt: Uint8Array;
        readonly sign: (bytes: Uint8Array) => Uint8Array;
      },
      done: (error: Error | null) => void,
    ): void;
    destroy(done: () => void): void;
  }
}
