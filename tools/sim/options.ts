/** Defines the options that the simulator's suites share. `main.ts` defines the command line. */

/** The parsed options of a suite. */
export interface SimOptions {
  /** The first seed. */
  readonly seed: number;
  /** The number of consecutive seeds to run. */
  readonly seeds: number;
  /** Simulates only clusters of this size. */
  readonly nodes?: number;
  /** Runs only these placement workloads. */
  readonly workloads?: readonly string[];
  /** The classes of faults to omit. */
  readonly without?: readonly string[];
}

/** Returns the consecutive seeds that the options select. */
export function listSeeds({ seed, seeds }: SimOptions): number[] {
  return Array.from({ length: seeds }, (_, index) => seed + index);
}
