/** The kinds of shims. Each is a subcommand of `dshctl shims`. */
export const shimKinds = ['compilers', 'agents', 'slurm'] as const;

export type ShimKind = (typeof shimKinds)[number];
