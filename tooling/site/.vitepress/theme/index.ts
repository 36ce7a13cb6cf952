// The default theme with the fonts of the system, which saves 100 kB. Our styles come second, so that they win.
export { default } from "vitepress/theme-without-fonts";

import "./site.css";
