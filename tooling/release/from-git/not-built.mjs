// Every entry point leads here until `main.ts` has built the packages. Bun installs a git URL without that build.
//
// The message is the name of a missing package, because imports are linked before any code runs. A `throw` would come
// too late, and the user would only read that an export is missing. Node.js cuts such a name at its first slash.
import "mosaik was installed from git without being built. Install it with npm or pnpm, without --ignore-scripts. Bun and Yarn need the vendor folder: see 'Build the packages in a clone' in 'Get started'.";
