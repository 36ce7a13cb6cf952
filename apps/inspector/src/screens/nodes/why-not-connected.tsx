import { CatalogSection } from "@mosaik/discovery/internal";
import { explainConnectivity } from "../../model/connectivity.ts";
import { nameIn, peersOf } from "../../model/identity.ts";
import { SafeText } from "../../parts/text.tsx";
import { useSections } from "../../parts/use-section.ts";
import { view } from "../../shell/app.ts";
import { route, setScreenState } from "../../shell/route.ts";

/** Explains why two nodes are connected or not. */
export function WhyNotConnected({ id }: { readonly id: string }) {
  const other = route.value.screenState["other"] ?? "";
  const { snapshot } = view.value;
  const others = peersOf(snapshot).filter((peer) => peer.id !== id);
  const catalogs = useSections(other === "" ? [] : [id, other], CatalogSection, 5_000);
  const causes = other === "" ? [] : explainConnectivity(snapshot, id, other, catalogs);
  return (
    <section class="why wide" aria-labelledby="why">
      <h2 id="why">Why is it not connected?</h2>
      <label>
        To{" "}
        <select
          value={other}
          onChange={(event) => setScreenState("other", event.currentTarget.value)}
        >
          <option value="">choose a node</option>
          {others.map((peer) => (
            <option key={peer.id} value={peer.id}>
              {nameIn(view.value.snapshot, peer.id)}
            </option>
          ))}
        </select>
      </label>
      {other !== "" && (
        <ol>
          {causes.map(({ kind, certainty, text, remedy }) => (
            <li key={`${kind} ${text}`}>
              <strong>
                <SafeText text={text} max={300} />
              </strong>{" "}
              <span class="badge">{certainty}</span>
              {remedy !== "nothing" && (
                <p>
                  <SafeText text={remedy} max={300} />
                </p>
              )}
            </li>
          ))}
        </ol>
      )}
    </section>
  );
}
