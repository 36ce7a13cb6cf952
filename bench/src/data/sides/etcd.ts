import { Etcd3 } from "etcd3";
import { BareEtcdClient } from "../../etcd/bare-client.ts";
import { type Prepare, readKeysCount, value, writtenKeysCount } from "../calls.ts";

/** What the workloads need from a client of etcd. */
interface EtcdClient {
  put(key: string): PromiseLike<unknown>;
  /** A linearizable read. */
  get(key: string): PromiseLike<unknown>;
  /** Takes a lock with a lease of its own, and releases it. */
  lockOnce(key: string): Promise<void>;
}

/** etcd through the package `etcd3`, as a program in TypeScript would call it. */
export function openEtcd(url: string): Prepare {
  const client = new Etcd3({ hosts: url });
  return workloadsOf({
    put: (key) => client.put(key).value(value).exec(),
    get: (key) => client.get(key).string(),
    lockOnce: (key) => client.lock(key).do(() => {}),
  });
}

/** etcd at its best from Node. */
export function openBareEtcd(url: string): Prepare {
  const client = new BareEtcdClient(url);
  const bytes = Buffer.from(value);
  return workloadsOf({
    put: (key) => client.put(key, bytes),
    get: (key) => client.range(key, "strong"),
    async lockOnce(key) {
      const lease = await client.grantLease(30);
      if (!(await client.create(key, lease))) throw new Error("the lock is taken");
      await client.revokeLease(lease);
    },
  });
}

function workloadsOf(client: EtcdClient): Prepare {
  return async (workload) => {
    switch (workload.kind) {
      case "write":
        return { operate: async (number) => client.put(`k${number % writtenKeysCount}`) };
      case "read":
        await Promise.all(Array.from({ length: readKeysCount }, (_, at) => client.put(`k${at}`)));
        return { operate: async (number) => client.get(`k${number % readKeysCount}`) };
      case "lock":
        return { operate: () => client.lockOnce("lock") };
    }
  };
}
