import { calibrate } from "../calibration.ts";
import { anyOf, flowOf, readingsPerSecond, Telemetry } from "../contract.ts";
import { sendFiles } from "../imports.ts";
import { produceSamples } from "../samples.ts";
import { createTelemetry } from "../telemetry.ts";
import type { RoleContext, Work } from "./role.ts";

/** Readings that may wait for one consumer; then the oldest go. */
const waitingReadingsMax = 16;

/** The clock is compared with that of an aggregator this often. */
const calibrationMs = 2_000;

/** Streams readings of this machine, once its clock is calibrated. Adds samples and sends files when it is asked to. */
export function sensor({ node, name, reporter }: RoleContext): Work {
  produceSamples(node, name);
  sendFiles(node);
  const readings = node.streams.produce(Telemetry, {
    allow: anyOf(flowOf(Telemetry).to),
    lag: { policy: "drop-oldest", maxItems: waitingReadingsMax },
  });
  reporter.produces(readings);
  const telemetry = createTelemetry();
  let correctionMs: number | undefined;
  const correct = async (): Promise<void> => {
    correctionMs = await calibrate(node).catch(() => correctionMs); // the next call may succeed
  };
  void correct();
  const calibrating = setInterval(correct, calibrationMs);
  const timer = setInterval(() => {
    if (!readings.online || correctionMs === undefined) return;
    // A reading that cannot be sent is not repeated: the next one is newer.
    reporter.offered();
    const reading = telemetry.read();
    readings.trySend({ ...reading, at: reading.at + correctionMs });
  }, 1_000 / readingsPerSecond);
  return {
    close() {
      clearInterval(calibrating);
      clearInterval(timer);
      telemetry.close();
    },
  };
}
