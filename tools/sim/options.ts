/** The options that the simulator's suites take. `main.ts` defines the command line. */

export interface SimOptions {
  /** The first seed. */
  readonly seed: number;
  /** The number of consecutive seeds to run. */
  readonly seeds: number;
  /** Simulates only clusters of this size. */
  readonly nodes?: number;
  /** Runs only these placement workloads. */
  readonly case?: readonly string[];
  /** The classes of faults to omit. */
  readonly without?: readonly string[];
}

export function listSeeds({ seed, seeds }: SimOptions): number[] {
  return Array.from({ length: seeds }, (_, index) => seed + index);
}
