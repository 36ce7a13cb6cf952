import { MetricsSection } from "@mosaik/transport/internal";
import { nameIn, peersOf } from "../../model/identity.ts";
import { sanitize } from "../../model/sanitize.ts";
import { type Peer, sectionOf } from "../../model/snapshot.ts";
import { formatCount, formatZone } from "../../parts/format.ts";
import { Empty, ScreenFrame } from "../../parts/states.tsx";
import { SafeText } from "../../parts/text.tsx";
import { metricSamples, view } from "../../shell/app.ts";
import { route, setScreenState } from "../../shell/route.ts";
import { Chart } from "./chart.tsx";
import { promqlOf } from "./promql.ts";
import { type Metric, type Sample, type Samples, valuesOf } from "./series.ts";

/** Most lines in one chart. */
const linesMax = 12;

/** The quantiles of a histogram that can be shown. */
const quantiles = [
  { quantile: 0.5, title: "Median", heading: "Median" },
  { quantile: 0.95, title: "95th percentile", heading: "p95" },
  { quantile: 0.99, title: "99th percentile", heading: "p99" },
] as const;

const figure = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

/** A chart of a metric for all nodes. Counters are shown as rates, and histograms as quantiles. */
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
  const { quantile, title } =
    quantiles.find((each) => String(each.quantile) === route.value.screenState["quantile"]) ??
    quantiles[2];
  const peers = peersOf(snapshot).slice(0, linesMax);
  const lines = peers.map((peer) => ({
    name: nameIn(view.value.snapshot, peer.id),
    samples: history.map((past) => sampleOf(past.peers.get(peer.id), name)),
  }));
  const times = history.map(({ at }) => at / 1_000);
  const promql = promqlOf(name, metric, quantile);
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
          {metric.kind === "histogram" && (
            <label>
              Quantile{" "}
              <select
                value={String(quantile)}
                onChange={(event) => setScreenState("quantile", event.currentTarget.value)}
              >
                {quantiles.map((each) => (
                  <option key={each.title} value={String(each.quantile)}>
                    {each.title}
                  </option>
                ))}
              </select>
            </label>
          )}
          {isSecureContext && promql !== undefined && (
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
          {metric.kind === "counter" && " per second"}, by node
          {metric.kind === "histogram" &&
            `: the ${title.toLowerCase()} of the last minute, estimated from buckets`}
          {peersOf(snapshot).length > linesMax && `; only the first ${linesMax} nodes`}. Times are
          in {formatZone(Date.now())}.
        </p>
        {metric.kind !== "gauge" && lines.some(({ samples }) => isUnrated(samples)) && (
          <p class="hint" role="status">
            Waiting for a second report from a node, to compare with its first.
          </p>
        )}
        <Chart
          times={times}
          lines={lines.map(({ name, samples }) => ({
            name,
            values: valuesOf(samples, quantile),
          }))}
        />
      </section>
      <Now lines={lines} metric={metric} />
    </ScreenFrame>
  );
}

/** The last report of a metric. */
function sampleOf(peer: Peer | undefined, name: string): Sample | undefined {
  const metric = sectionOf(peer, MetricsSection)?.[name];
  const at = peer?.sections.get(MetricsSection.name)?.at;
  return metric === undefined || at === undefined ? undefined : { at, metric };
}

/** True if a node has only reported once. */
function isUnrated(samples: Samples): boolean {
  const last = samples.at(-1);
  return last !== undefined && samples.every((sample) => (sample ?? last).at === last.at);
}

interface Line {
  readonly name: string;
  readonly samples: Samples;
}

/** A table of the values at which the lines of the chart end. */
function Now({ lines, metric }: { readonly lines: readonly Line[]; readonly metric: Metric }) {
  const columns = metric.kind === "histogram" ? quantiles : [{ quantile: 1, heading: "Now" }];
  return (
    <div class="table" role="region" aria-label="The latest values" tabIndex={0}>
      <table>
        <caption class="unseen">The latest values</caption>
        <thead>
          <tr>
            <th scope="col">Node</th>
            {columns.map(({ heading }) => (
              <th key={heading} scope="col" class="number">
                {heading}, <SafeText text={metric.unit} max={20} />
                {metric.kind === "counter" && " per second"}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {lines.map(({ name, samples }) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              {columns.map(({ heading, quantile }) => (
                <td key={heading} class="number">
                  {formatValue(valuesOf(samples, quantile).at(-1))}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function formatValue(value: number | undefined): string {
  if (value === undefined) return "–";
  return Math.abs(value) < 100 ? figure.format(value) : formatCount(Math.round(value));
}
