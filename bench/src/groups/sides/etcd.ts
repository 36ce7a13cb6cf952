import { BareEtcdClient } from "../../etcd/bare-client.ts";
import { type Side, valueBytes } from "../side.ts";

const value = new Uint8Array(valueBytes).fill(7);

/** etcd, from a process beside one of its members. */
export const etcdSide: Side = {
  async open({ addresses: [address = ""] }) {
    const client = new BareEtcdClient(address);
    return {
      address,
      isWhole: async () => (await client.role()) !== "none",
      leads: async () => (await client.role()) === "leader",
      write: (key) => client.put(`k${key}`, value),
      read: async (key, consistency) => void (await client.range(`k${key}`, consistency)),
      written: () => client.revision(),
      close: async () => client.close(),
    };
  },
};
