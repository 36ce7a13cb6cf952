import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";

/** Program names, in order of preference. The headless shell uses the least processor time. */
const names = [
  "chromium-headless-shell",
  "chromium",
  "chromium-browser",
  "google-chrome",
  "google-chrome-stable",
  "chrome",
];
const { PATH: path = "", CHROMIUM_PATH: given } = process.env;
const folders = [
  ...path.split(delimiter),
  "/usr/bin",
  "/usr/local/bin",
  "/opt/google/chrome",
  "/snap/bin",
];
const applications = [
  "/Applications/Chromium.app/Contents/MacOS/Chromium",
  "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",
  "C:\\Program Files\\Google\\Chrome\\Application\\chrome.exe",
];

/** The path of Chromium or Chrome: the value of `CHROMIUM_PATH`, or else an installed browser. */
export function findChromium(): string | undefined {
  if (given) return given;
  const installed = folders.flatMap((folder) => names.map((name) => join(folder, name)));
  return [...installed, ...applications].find(isProgram);
}

/** What to tell a person who has no Chromium. */
export const enableBrowserTests =
  "To run the skipped browser tests, install Chromium (Debian: apt-get install chromium-headless-shell) or set CHROMIUM_PATH.";

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** Flags for running headless as root or in a container, without background requests. */
export const chromiumFlags = [
  "--no-sandbox",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  // Chrome is going to forbid pages to choose their ICE credentials, which version 1 of WebRTC Direct needs.
  "--force-fieldtrials=WebRTC-NoSdpMangleUfrag/Enabled/",
];
