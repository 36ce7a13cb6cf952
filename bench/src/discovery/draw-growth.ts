// Draws what an idle node costs by the number of nodes, with the line a + b · log(n) that fits best:
// `pnpm --silent bench discovery --json --case nodes | node bench/src/discovery/draw-growth.ts > docs/design/large-networks.svg`
import { text } from "node:stream/consumers";
import { fitLine } from "../statistics.ts";

const panel = { width: 250, height: 170, left: 16, top: 52, apart: 20 };
const costs = [
  ["idleBytes", "bytes a second"],
  ["idleMessages", "messages a second"],
  ["idleCpuUs", "µs of processor a second"],
] as const;

const measured = (await text(process.stdin)).split("\n").flatMap((line) => {
  if (!line.includes('"case":"nodes-')) return [];
  const outcome = JSON.parse(line) as Readonly<Record<string, number | string>>;
  return [{ count: Number(String(outcome["case"]).slice("nodes-".length)), outcome }];
});
const places = measured.map(({ count }) => Math.log10(count));
const [first, last] = [Math.min(...places), Math.max(...places)];

function draw(name: string, unit: string, at: number): string {
  const points = measured.map(({ count, outcome }) => {
    return [Math.log10(count), Number(outcome[name])] as const;
  });
  const { slope, start } = fitLine(points);
  const most = 1.15 * Math.max(...points.map(([, cost]) => cost), start + slope * last);
  const left = panel.left + at * (panel.width + panel.apart);
  const x = (place: number): number =>
    left + 24 + ((place - first) / (last - first)) * (panel.width - 60);
  const y = (cost: number): number => panel.top + panel.height * (1 - Math.max(0, cost) / most);
  const round = (value: number): string => Math.round(value).toLocaleString("en");
  const sign = start < 0 ? "−" : "+";
  const marks = points.map(
    ([place, cost]) =>
      `<circle cx="${x(place).toFixed(1)}" cy="${y(cost).toFixed(1)}" r="4"/>` +
      `<text x="${x(place).toFixed(1)}" y="${(y(cost) - 9).toFixed(1)}" text-anchor="middle">${round(cost)}</text>` +
      `<text x="${x(place).toFixed(1)}" y="${panel.top + panel.height + 18}" text-anchor="middle">${round(10 ** place)}</text>`,
  );
  return `<text x="${left}" y="24" class="unit">${unit}</text>
<text x="${left}" y="42">${round(slope)} · log₁₀ n ${sign} ${round(Math.abs(start))}</text>
<path d="M${left} ${panel.top + panel.height}h${panel.width}M${x(first).toFixed(1)} ${y(start + slope * first).toFixed(1)}L${x(last).toFixed(1)} ${y(start + slope * last).toFixed(1)}"/>
${marks.join("\n")}`;
}

const width = 2 * panel.left + costs.length * (panel.width + panel.apart) - panel.apart;
process.stdout.write(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} 250" role="img" aria-labelledby="t">
<title id="t">Costs of an idle node by the number of nodes, with the logarithm that fits best</title>
<style>
text{font:12px system-ui,sans-serif;fill:#1f2328}
.unit{font-weight:bold}
rect{fill:#f6f8fa}
path{stroke:#59636e;fill:none}
circle{fill:#0969da}
@media(prefers-color-scheme:dark){text{fill:#e6edf3}rect{fill:#161b22}path{stroke:#9198a1}circle{fill:#4493f8}}
</style>
<rect width="100%" height="100%" rx="8"/>
${costs.map(([name, unit], at) => draw(name, unit, at)).join("\n")}
</svg>
`);
