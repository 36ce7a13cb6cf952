import { SafeText } from "../parts/text.tsx";
import { failure, live, openRecording, serverTrouble, source } from "../shell/app.ts";

/** Largest file that is accepted as a recording, bytes. */
const fileBytesMax = 128 * 1024 * 1024;

/** Shows how far the inspector gets on its way to the network, and opens recordings. */
export function Connect() {
  return (
    <section class="screen connect" aria-labelledby="title">
      <h1 id="title" tabIndex={-1}>
        Connection
      </h1>
      <p class="lead">
        This page talks only to its server on this machine, <code>mosaik inspect</code>, which reads
        the diagnostics of the nodes for it. Secrets, keys and tickets stay with the server.
      </p>
      {source.value.kind !== "recording" && <Steps />}
      <RecordingPicker />
    </section>
  );
}

function RecordingPicker() {
  const load = async (input: HTMLInputElement): Promise<void> => {
    const file = input.files?.[0];
    if (file === undefined) return;
    if (file.size > fileBytesMax) {
      failure.value = "That file is too large for a recording.";
      return;
    }
    openRecording(file.name, await file.text());
  };
  return (
    <section aria-labelledby="recorded">
      <h2 id="recorded">Recording</h2>
      <label class="file">
        <input type="file" accept=".ndjson" onChange={(event) => void load(event.currentTarget)} />
        <span>Open a .mosaik.ndjson file</span>
      </label>
      <p class="hint">Replay a saved session. No network is needed.</p>
      <p class="error" role="alert">
        {failure.value}
      </p>
    </section>
  );
}

const words = { done: "connected", trouble: "not connected", ahead: "unknown" } as const;

/** The two hops from this page to the network, with the problem of the first that fails. */
function Steps() {
  const { network, reach } = live.value.snapshot;
  const hasServer = source.value.kind === "network" && reach !== "no-server";
  const first = hasServer ? "done" : "trouble";
  const second = !hasServer ? "ahead" : reach === "connected" ? "done" : "trouble";
  return (
    <ol class="steps" aria-live="polite">
      <li class={first}>
        <span class="dot" aria-hidden="true" />
        <span>From this page to its server: {words[first]}</span>
        {!hasServer && <p>{serverTrouble.value}</p>}
      </li>
      <li class={second}>
        <span class="dot" aria-hidden="true" />
        <span>
          From the server to the network <SafeText text={network} max={40} />: {words[second]}
        </span>
        {second === "trouble" && (
          <p>
            The server keeps trying. Run <code>mosaik doctor</code> on its machine to find out why
            no node can be reached.
          </p>
        )}
      </li>
    </ol>
  );
}
