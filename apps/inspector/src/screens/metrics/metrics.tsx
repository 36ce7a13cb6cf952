import { MetricsSection } from "@mosaik/transport/internal";
import { nameIn, peersOf } from "../../model/identity.ts";
import { sanitize } from "../../model/sanitize.ts";
import { type Peer, sectionOf } from "../../model/snapshot.ts";
import { formatZone } from "../../parts/format.ts";
import { Empty, ScreenFrame } from "../../parts/states.tsx";
import { SafeText } from "../../parts/text.tsx";
import { metricSamples, view } from "../../shell/app.ts";
import { route, setScreenState } from "../../shell/route.ts";
import { Chart } from "./chart.tsx";
import { ratesOf, type Sample } from "./rates.ts";

/** Most lines in one chart. */
const linesMax = 12;

/** A chart of a metric for all nodes. Counters are shown as rates. */
export function Metrics() {
  const { snapshot } = view.value;
  const history = metricSamples();
  const described = new Map(
    peersOf(snapshot).flatMap((peer) => Object.entries(sectionOf(peer, MetricsSection) ?? {})),
  );
  const names = [...described.keys()].sort();
  const chosen = route.value.screenState["metric"] ?? "";
  const name = names.includes(chosen)
    ? chosen
    : (names.find((each) => each.includes("sent_bytes")) ?? names[0]);
  const metric = name === undefined ? undefined : described.get(name);
  if (name === undefined || metric === undefined) {
    return (
      <ScreenFrame title="Metrics">
        <Empty title="No metrics">
          None of the inspected nodes provides metrics. Nodes that are started with{" "}
          <code>createNode</code> provide them.
        </Empty>
      </ScreenFrame>
    );
  }
  const isCounter = metric.kind !== "gauge";
  const peers = peersOf(snapshot).slice(0, linesMax);
  const lines = peers.map((peer) => ({
    name: nameIn(view.value.snapshot, peer.id),
    samples: history.map((past) => sampleOf(past.peers.get(peer.id), name)),
  }));
  const times = history.map(({ at }) => at / 1_000);
  const promql = isCounter
    ? `sum by (instance) (rate(${name}[1m]))`
    : `sum by (instance) (${name})`;
  return (
    <ScreenFrame
      title="Metrics"
      tools={
        <>
          <label>
            Metric{" "}
            <select
              value={name}
              onChange={(event) => setScreenState("metric", event.currentTarget.value)}
            >
              {names.map((each) => (
                <option key={each} value={each}>
                  {sanitize(each, 80)}
                </option>
              ))}
            </select>
          </label>
          {isSecureContext && (
            <button
              type="button"
              onClick={() => void navigator.clipboard.writeText(promql).catch(() => {})}
            >
              Copy PromQL
            </button>
          )}
        </>
      }
    >
      <section class="card" aria-labelledby="metric">
        <h2 id="metric">
          <SafeText text={name} />
        </h2>
        <p class="hint">
          <SafeText text={metric.help} max={200} /> In <SafeText text={metric.unit} max={20} />
          {isCounter && " per second"}, by node
          {peersOf(snapshot).length > linesMax && `; only the first ${linesMax} nodes`}. Times are
          in {formatZone(Date.now())}.
        </p>
        {isCounter && lines.some(({ samples }) => isUnrated(samples)) && (
          <p class="hint" role="status">
            Waiting for a second report from a node, which is needed to compute rates.
          </p>
        )}
        <Chart
          times={times}
          lines={lines.map(({ name, samples }) => ({
            name,
            values: isCounter ? ratesOf(samples) : samples.map((sample) => sample?.value),
          }))}
        />
      </section>
      <Now lines={lines} unit={metric.unit} />
    </ScreenFrame>
  );
}

/** The last reported value of a metric, summed over its labels. */
function sampleOf(peer: Peer | undefined, name: string): Sample | undefined {
  const reported = sectionOf(peer, MetricsSection)?.[name];
  const at = peer?.sections.get(MetricsSection.name)?.at;
  if (reported === undefined || at === undefined) return undefined;
  const numbers =
    reported.kind === "histogram"
      ? Object.values(reported.distributions).map(({ count }) => count)
      : Object.values(reported.numbers);
  return { at, value: numbers.reduce((sum, number) => sum + number, 0) };
}

/** True if a node has only reported once. */
function isUnrated(samples: readonly (Sample | undefined)[]): boolean {
  return samples.at(-1) !== undefined && ratesOf(samples).every((rate) => rate === undefined);
}

interface Line {
  readonly name: string;
  readonly samples: readonly (Sample | undefined)[];
}

/** A table of the latest values, as an alternative to the chart. */
function Now({ lines, unit }: { readonly lines: readonly Line[]; readonly unit: string }) {
  return (
    <div class="table">
      <table>
        <caption class="unseen">The latest values</caption>
        <thead>
          <tr>
            <th scope="col">Node</th>
            <th scope="col" class="number">
              Now, <SafeText text={unit} max={20} />
            </th>
          </tr>
        </thead>
        <tbody>
          {lines.map(({ name, samples }) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              <td class="number">
                {samples.findLast((sample) => sample)?.value.toLocaleString("en") ?? "–"}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
