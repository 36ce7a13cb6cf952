import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";

/** The roles of the processes of the backend template. */
export type Role = "api" | "worker" | "data";

/** The manifest has no number of data pods. The README starts this many with `kubectl scale`. */
const dataPods = 3;

/** The fields of a container that the tests read. */
interface Container {
  readonly command: readonly string[];
  readonly env: readonly { readonly name: string; readonly value?: string }[];
  readonly readinessProbe: { readonly httpGet: { readonly path: string } };
}

/** What the Kubernetes manifests of a project say about a role. */
export interface Workload {
  readonly replicas: number;
  readonly graceMs: number;
  readonly container: Container;
  /** The variables that have a fixed value. */
  readonly env: Readonly<Record<string, string>>;
}

/** Reads the Deployment or StatefulSet of a role. */
export function readWorkload(project: string, role: Role): Workload {
  const text = readFileSync(join(project, "kubernetes", `${role}.yaml`), "utf8");
  const { spec } = parseAllDocuments(text)
    .map((document) => document.toJS())
    .find(({ kind }) => kind === "Deployment" || kind === "StatefulSet");
  const pod = spec.template.spec;
  const container: Container = pod.containers[0];
  const fixed = container.env.flatMap(({ name, value }) => (value ? [[name, value]] : []));
  return {
    replicas: role === "data" ? dataPods : spec.replicas,
    graceMs: pod.terminationGracePeriodSeconds * 1_000,
    container,
    env: Object.fromEntries(fixed),
  };
}
