/** The help of dsh-build and dsh-make, which pass all options but their own on to the build. */

const BUILD_USAGE = `Usage: dsh-build [OPTION...] COMMAND [ARGUMENT...]

Distribute the build of COMMAND across the cluster. COMMAND is make, ninja or
cargo, or a program that runs one of them, such as cmake --build.`;
const MAKE_USAGE = '\ndsh-make runs make, and distributes its recipes across the cluster.';
const BUILD_OPTIONS = `
A large -j, such as -j100, is safe: recipes queue until a CPU is free.

dsh options:
  --dsh-exclude=NODES         Do not use these nodes (comma-separated).
  --dsh-trace=FILE            Write a Chrome trace of the build, for Perfetto.

A recipe with DSH_LOCAL=1 in its command or environment runs locally.
See dsh-make(1).
`;

/** What `dsh-build --help` prints. */
export const BUILD_HELP = BUILD_USAGE + BUILD_OPTIONS;
/** What `dsh-make --help` prints after the help of make. */
export const MAKE_HELP = MAKE_USAGE + BUILD_OPTIONS;
