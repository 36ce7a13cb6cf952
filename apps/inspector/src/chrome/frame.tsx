import { useEffect, useLayoutEffect } from "preact/hooks";
import { Empty, Skeleton } from "../parts/states.tsx";
import { overviewScreen, screens } from "../screens/index.ts";
import { hasBegun, isSignedOut, serverTrouble } from "../shell/app.ts";
import { route } from "../shell/route.ts";
import { FilterBar } from "./filter-bar.tsx";
import { Help, onKey } from "./help.tsx";
import { Navigation } from "./navigation.tsx";
import { TopBar } from "./top-bar.tsx";

/** The page: the navigation and the screen of the route. */
export function Frame() {
  const screen = screens.find(({ id }) => id === route.value.screen) ?? overviewScreen;
  // Runs before the first paint, so that early key presses count.
  useLayoutEffect(() => {
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
  useEffect(() => {
    document.getElementById("title")?.focus({ preventScroll: true });
  }, [screen.id, hasBegun.value]);
  const Shown = hasBegun.value ? screen.component : Connecting;
  return (
    <>
      <a class="skip" href="#main">
        Skip to content
      </a>
      <TopBar />
      <Navigation current={screen.id} />
      <main id="main" tabIndex={-1}>
        {hasBegun.value && <FilterBar />}
        <Shown key={screen.id} />
      </main>
      <Help />
    </>
  );
}

/** Stands in for every screen until the page has heard from its server, and after a logout. */
function Connecting() {
  if (serverTrouble.value === "") return <Skeleton />;
  return (
    <section class="screen" role="alert">
      <Empty title={isSignedOut.value ? "You are signed out" : "This page cannot reach its server"}>
        {serverTrouble.value}
      </Empty>
    </section>
  );
}
