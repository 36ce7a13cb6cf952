#!/usr/bin/env bash
# @opentelemetry/sdk-metrics 3.1.2: a callback that removes itself makes the SDK skip the callback of another gauge.
#
# A gauge that wants to report a last value and then stop calls removeCallback() in its callback. The SDK is iterating
# over the list from which it removes the entry, so the gauge that was registered next is missing from that collection,
# and no error is reported. Removing the callback a microtask later works.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit @opentelemetry/api@1.10.0 @opentelemetry/sdk-metrics@3.1.2
cat >main.mjs <<'JS'
import { MeterProvider, MetricReader } from "@opentelemetry/sdk-metrics";
class Reader extends MetricReader {
  async onForceFlush() {}
  async onShutdown() {}
}
for (const [when, schedule] of [["at once", (remove) => remove()], ["a microtask later", queueMicrotask]]) {
  const reader = new Reader();
  const meter = new MeterProvider({ readers: [reader] }).getMeter("example");
  const first = meter.createObservableGauge("first");
  first.addCallback(function readOnce(result) {
    result.observe(1);
    schedule(() => first.removeCallback(readOnce));
  });
  for (const name of ["second", "third"]) meter.createObservableGauge(name).addCallback((result) => result.observe(1));
  const { resourceMetrics, errors } = await reader.collect();
  const names = resourceMetrics.scopeMetrics[0].metrics.map(({ descriptor }) => descriptor.name);
  console.log(`removed ${when}: ${names.join(", ")}; ${errors.length} errors`);
}
JS
actual=$(node main.mjs)
echo "$actual"
expected='removed at once: first, third; 0 errors
removed a microtask later: first, second, third; 0 errors'
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
