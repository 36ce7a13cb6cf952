import { afterAll, beforeAll, expect, test } from "vitest";
import {
  buildStubImage,
  freeze,
  restartDataNodes,
  shell,
  startDaemon,
  startDocker,
} from "./engines.ts";
import { throughOutage, underLoad } from "./load.ts";
import { expectAlert, expectNoAlert, query, startPrometheus } from "./prometheus.ts";

const image = "registry.example/backend";
const cluster = `bash '${import.meta.dirname}/cluster.sh'`;
/** The address of the Service, behind which kube-proxy picks the pods. */
const apis: { url: string }[] = [];

/** Returns a field of each pod that a selector matches. */
async function ofPods(selector: string, path: string): Promise<string[]> {
  const output = `jsonpath={.items[*].${path}}`;
  return (await shell(`kubectl get pods --selector '${selector}' --output '${output}'`)).split(" ");
}

const readiness = (selector: string) =>
  ofPods(selector, 'status.conditions[?(@.type=="Ready")].status');

/** Waits until there are just the data nodes, two APIs, two workers and the verdict, and all are ready. */
async function untilReady(dataNodes = 3): Promise<void> {
  const allReady = Array(dataNodes + 5).fill("True");
  await expect.poll(() => readiness("app"), { interval: 3_000 }).toEqual(allReady);
}

/** Waits until the rows of `mosaik data status` have these states, in any order. */
async function untilPlaced(states: readonly string[]): Promise<void> {
  const read = async (): Promise<string[]> => {
    const status = await shell("kubectl exec deployment/verdict -- mosaik data status --json");
    return JSON.parse(status)
      .dataNodes.map(({ state }: { state: string }) => state)
      .sort();
  };
  await expect.poll(read, { interval: 5_000 }).toEqual(states.toSorted());
}

async function startMachines(numbers: readonly number[]): Promise<void> {
  for (const n of numbers) startDaemon(`machine-${n}`, `${cluster} machine ${n}`);
  await shell(
    `until kubectl wait node/machine-{${numbers}} --for condition=Ready; do sleep 5; done`,
  );
}

/** Sets the tag of an image, as a release does. */
async function release(name: string): Promise<void> {
  await shell(`
    sed -i '/name: ${name},/s/"1"/"2"/' ~/kubernetes/kustomization.yaml
    kubectl apply --kustomize ~/kubernetes`);
}

beforeAll(async () => {
  await startDocker();
  await buildStubImage("registry.example/pause:1", ["sleep", "infinity"]);
  await shell(`
    docker build --tag ${image}:1 --tag ${image}:2 .
    docker save --output ~/images.tar ${image} registry.example/pause
    cp -r kubernetes ~`);
  startDaemon("control-plane", `${cluster} control_plane`);
  await shell("until kubectl get storageclass local; do sleep 2; done");
  await startMachines([1, 2, 3]);
});

afterAll(() => shell("kubectl get pods,events --output wide >/var/log/events.log"));

test("the pods start", async () => {
  await shell(`
    kubectl create secret generic backend-keys --from-env-file=.env
    kubectl apply --kustomize ~/kubernetes
    kubectl scale statefulset/data --replicas 3`);
  await untilReady();
  await shell("kubectl create configmap data-founded --from-literal=MOSAIK_JOIN_ONLY=true");
  const address = await shell("kubectl get service api --output 'jsonpath={.spec.clusterIP}'");
  apis.push({ url: `http://${address}` });
});

test("a data pod waits for a machine of its own", async () => {
  await shell("kubectl scale statefulset/data --replicas 4");
  await expect
    .poll(() => shell("kubectl describe pod data-3"))
    .toContain("3 node(s) didn't match pod anti-affinity rules");
  await shell("kubectl scale statefulset/data --replicas 3");
});

test("Prometheus finds every pod by its annotations, and gets a verdict without problems", async () => {
  const annotation = "__meta_kubernetes_pod_annotation_prometheus_io";
  startPrometheus({
    kubernetes_sd_configs: [{ role: "pod", kubeconfig_file: process.env["KUBECONFIG"] }],
    relabel_configs: [
      { source_labels: [`${annotation}_scrape`], regex: "true", action: "keep" },
      {
        source_labels: ["__meta_kubernetes_pod_ip", `${annotation}_port`],
        separator: ":",
        target_label: "__address__",
      },
    ],
  });
  await expect.poll(() => query("up == 1")).toHaveLength(8);
  await expectNoAlert();
  // A program that started before the data nodes may have exited, and is then missed for a while.
  await expect.poll(() => shell("kubectl exec data-0 -- mosaik status")).toMatch(/^healthy/);
});

test("no request fails while the data nodes get a new image", (context) =>
  underLoad(context, apis, async () => {
    await release("backend-data");
    await restartDataNodes("kubernetes");
    expect(await ofPods("app=data", "spec.containers[0].image")).toEqual(
      Array(3).fill(`${image}:2`),
    );
  }));

test("no request fails while the application gets a new image", (context) =>
  underLoad(context, apis, async () => {
    await release("backend");
    await shell("kubectl rollout status deployment");
    await untilReady();
    expect(await ofPods("app", "spec.containers[0].image")).toEqual(Array(8).fill(`${image}:2`));
  }));

test("a frozen data node fires an alert, and its peers stay ready and may not stop", async () => {
  await expectNoAlert();
  await freeze("data-1");
  await expectAlert("data-1");
  await expect.poll(() => readiness("app=data")).toEqual(["True", "False", "True"]);
  const check = "kubectl exec deployment/verdict -- mosaik data can-stop data-0";
  await expect(shell(check)).rejects.toThrow("exit code 7");
  const eviction = `echo '{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"data-0"}}' |
    kubectl create --raw /api/v1/namespaces/default/pods/data-0/eviction --filename -`;
  await expect(shell(eviction)).rejects.toThrow("disruption budget");
});

test("the frozen data node is restarted first, and no request fails meanwhile", async (context) => {
  await underLoad(context, apis, async () => {
    // A rolling update would now stop data-2, and lose the majority.
    await shell("kubectl rollout restart statefulset/data");
    expect(await restartDataNodes("kubernetes")).toEqual(["data-1", "data-0", "data-2"]);
  });
  await expectNoAlert();
});

test("no order is lost when all data pods are deleted", (context) =>
  throughOutage(context, apis, async () => {
    await shell("kubectl delete pods --selector app=data");
    await untilReady();
  }));

test("no request fails while a lost volume is replaced", (context) =>
  underLoad(context, apis, async () => {
    await shell("kubectl delete pvc data-data-1 --wait=false; kubectl delete pod data-1");
    await untilReady();
    expect(await shell("kubectl exec data-1 -- printenv MOSAIK_JOIN_ONLY")).toBe("true");
    await untilPlaced(Array(3).fill("ready"));
  }));

test("no request fails while `kubectl scale` grows the data nodes to six", async (context) => {
  await startMachines([4, 5, 6]);
  await underLoad(context, apis, async () => {
    await shell("kubectl scale statefulset/data --replicas 6");
    await untilReady(6);
    await untilPlaced([...Array(3).fill("ready"), ...Array(3).fill("holds nothing")]);
  });
  expect(await shell("kubectl exec data-5 -- printenv ZONE")).toMatch(/^zone-\d$/);
  await expectNoAlert();
});

test("a release keeps six data nodes, and no request fails while they are restarted", (context) =>
  underLoad(context, apis, async () => {
    await shell("kubectl apply --kustomize ~/kubernetes");
    expect(await restartDataNodes("kubernetes")).toHaveLength(6);
    await untilReady(6);
  }));

test("no request fails while three data nodes are drained and removed", async (context) => {
  await underLoad(context, apis, async () => {
    await shell(`
      for pod in data-{5,4,3}; do kubectl exec data-0 -- mosaik data drain $pod; done
      kubectl scale statefulset/data --replicas 3
      kubectl delete pvc data-data-{3,4,5}`);
    await untilReady();
    await untilPlaced(Array(3).fill("ready"));
  });
  await expectNoAlert();
});
