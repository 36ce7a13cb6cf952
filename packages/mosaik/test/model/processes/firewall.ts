import { Socket } from "node:net";

/**
 * Partitions without privileges. While a port is blocked, this process's connections to it carry nothing in either
 * direction and new ones hang, as if packets were dropped. What was held back arrives afterwards, as TCP would resend it.
 *
 * Only the side that dials knows whom a connection leads to, so both sides of a partition must block each other's ports.
 */
export class Firewall {
  #blocked: ReadonlySet<number> = new Set();
  #held: { readonly port: number; readonly pass: () => void }[] = [];

  /** Takes over all connections that this process makes from now on. */
  constructor() {
    const { connect } = Socket.prototype;
    const guard = (socket: Socket, port: number): void => this.#guard(socket, port);
    Socket.prototype.connect = function (this: Socket, ...values: unknown[]): Socket {
      // `net.connect` passes its options on in an array.
      guard(this, Number(Object(values.flat()[0]).port));
      return Reflect.apply(connect, this, values);
    };
  }

  /** Blocks exactly these ports. */
  block(ports: readonly number[]): void {
    this.#blocked = new Set(ports);
    const held = this.#held;
    this.#held = held.filter(({ port }) => this.#blocked.has(port));
    for (const { port, pass } of held) if (!this.#blocked.has(port)) pass();
  }

  #guard(socket: Socket, port: number): void {
    // A stream receives through `push`, and sends through the other three.
    for (const method of ["push", "_write", "_writev", "_final"] as const) {
      const original = socket[method] as (...values: unknown[]) => unknown; // a socket has all four
      const guarded = (...values: unknown[]): unknown => {
        const pass = (): unknown => socket.destroyed || original.apply(socket, values);
        if (!this.#blocked.has(port)) return original.apply(socket, values);
        this.#held.push({ port, pass });
        return true;
      };
      Object.assign(socket, { [method]: guarded });
    }
  }
}
