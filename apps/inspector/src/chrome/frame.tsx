import { useEffect, useLayoutEffect } from "preact/hooks";
import { Skeleton } from "../parts/states.tsx";
import { connectScreen, overviewScreen, type Screen, screens } from "../screens/index.ts";
import { serverTrouble, source } from "../shell/app.ts";
import { route } from "../shell/route.ts";
import { Help, onKey } from "./help.tsx";
import { Navigation } from "./navigation.tsx";
import { TimeBar } from "./time-bar.tsx";
import { TopBar } from "./top-bar.tsx";

/** The page: navigation, the screen of the route, time. */
export function Frame() {
  const screen = screenOf(route.value.screen);
  // Runs before the first paint, so that early key presses count.
  useLayoutEffect(() => {
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
  useEffect(() => {
    document.title = `${screen.title} · mosaik`;
    document.getElementById("title")?.focus({ preventScroll: true });
    const showChosen = (): void => {
      const chosen = document.querySelector("nav [aria-current]");
      chosen?.scrollIntoView({ block: "nearest", inline: "center" });
    };
    showChosen();
    addEventListener("resize", showChosen);
    return () => removeEventListener("resize", showChosen);
  }, [screen.id]);
  // The first attempt to connect takes a moment, in which the connect screen would only flash.
  const isStarting = source.value.kind === "none" && serverTrouble.value === "";
  const Shown = isStarting && screen.id === "connect" ? Skeleton : screen.component;
  return (
    <>
      <a class="skip" href="#main">
        Skip to content
      </a>
      <TopBar />
      <Navigation current={screen.id} />
      <main id="main" tabIndex={-1}>
        <Shown key={screen.id} />
      </main>
      <TimeBar />
      <Help />
    </>
  );
}

/**
 * Finds a screen by its id. Without data, only screens that work without a network are available.
 */
function screenOf(id: string): Screen {
  const wanted = screens.find((screen) => screen.id === id) ?? overviewScreen;
  return source.value.kind === "none" && !wanted.standsAlone ? connectScreen : wanted;
}
