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

  /** Takes over all sockets of this process. TLS sockets are among them, and bypass the socket that they wrap. */
  constructor() {
    const holds = (socket: Socket, pass: () => void): boolean => {
      const port = socket.remotePort ?? 0;
      if (this.#blocked.has(port)) this.#held.push({ port, pass });
      return this.#blocked.has(port);
    };
    // A stream receives through `push`, and sends through the other three.
    for (const method of ["push", "_write", "_writev", "_final"] as const) {
      const original = Socket.prototype[method] as (...values: unknown[]) => unknown; // a socket has all four
      const guarded = function (this: Socket, ...values: unknown[]): unknown {
        const pass = (): unknown => original.apply(this, values);
        return holds(this, () => this.destroyed || pass()) || pass();
      };
      Object.assign(Socket.prototype, { [method]: guarded });
    }
  }

  /** Blocks exactly these ports. */
  block(ports: readonly number[]): void {
    this.#blocked = new Set(ports);
    const held = this.#held;
    this.#held = held.filter(({ port }) => this.#blocked.has(port));
    for (const { port, pass } of held) if (!this.#blocked.has(port)) pass();
  }
}
