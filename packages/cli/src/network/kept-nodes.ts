/** The part of a node that is needed to keep it. */
interface Keepable {
  readonly connections: { readonly value: { readonly size: number } };
  close(): Promise<void>;
}

interface KeptNode<Node> {
  readonly starting: Promise<Node>;
  /** Absent until it has started. */
  node?: Node;
  /** Commands that use it now. */
  users: number;
}

/** Nodes that stay in their networks between commands, by the options that they were started with. */
export class KeptNodes<Node extends Keepable = Keepable> {
  readonly #nodes = new Map<string, KeptNode<Node>>();

  /**
   * Returns the node for these options, which several commands may share. Its `close` only releases
   * it.
   */
  async get<Started extends Node>(key: string, start: () => Promise<Started>): Promise<Started> {
    let kept = this.#nodes.get(key);
    // A node that is in use may still be joining. An unused node without connections means that its
    // network has restarted.
    if (kept === undefined || (kept.users === 0 && !kept.node?.connections.value.size)) {
      void kept?.node?.close();
      kept = { starting: start(), users: 0 };
      this.#nodes.set(key, kept);
    }
    const used = kept;
    const release = async (): Promise<void> => void used.users--;
    used.users++;
    try {
      used.node = await used.starting;
    } catch (error) {
      await release();
      throw error;
    }
    return Object.create(used.node, { close: { value: release } }); // the same options start the same kind of node, a plain object
  }

  async close(): Promise<void> {
    const nodes = await Promise.allSettled([...this.#nodes.values()].map((one) => one.starting));
    await Promise.all(nodes.map((node) => node.status === "fulfilled" && node.value.close()));
  }
}
