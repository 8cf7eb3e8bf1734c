/** The kinds of shims that dshctl can create. */

/** The names of the kinds. Each is a subcommand of `dshctl shims`. */
export const shimKinds = ['compilers', 'agents', 'slurm'] as const;

/** One of `shimKinds`. */
export type ShimKind = (typeof shimKinds)[number];
