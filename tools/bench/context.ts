/**
 * The context in which a benchmark runs: its options, a temporary directory, logging and cleanup.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ResultRow } from './result-row.ts';

/** The command-line options that limit what is measured. */
export interface BenchOptions {
  /**
   * Whether to do fewer and shorter runs (`--quick`). Such runs show only that the benchmark works.
   */
  readonly isQuick: boolean;
  /** In the build benchmarks, the only tool or package to measure. */
  readonly only?: string | undefined;
  /** In the build benchmarks, the only value of `-j` to use. */
  readonly jobs?: number | undefined;
  /** In the build benchmarks, whether to derive the time on one node from its CPU time. */
  readonly isBaselineEstimated?: boolean | undefined;
  /** In the build, scaling and localhost benchmarks, how often to time each tool. */
  readonly rounds?: number | undefined;
  /** Writes a benchmark's rows so far to the `--json` file, so that an interruption loses none. */
  readonly saveRows?: (rows: readonly ResultRow[]) => void;
  /** In the links, kernel and localhost benchmarks, the only link profiles to measure. */
  readonly links?: readonly string[] | undefined;
  /** In the links benchmark, the only workloads to measure. */
  readonly workloads?: readonly string[] | undefined;
  /** In the links benchmark, when to give up on a run that only serves for comparison. */
  readonly limitSeconds?: number | undefined;
  /** Another built checkout, to install on hosts with separate root filesystems. */
  readonly checkout?: string | undefined;
}

/** The options and helper functions that each benchmark receives. */
export interface BenchContext extends BenchOptions {
  /** The benchmark's temporary directory. */
  readonly directory: string;
  /** Returns the argument `quick` if `isQuick` is set, and the argument `full` if not. */
  fullOrQuick(full: number, quick: number): number;
  /**
   * Returns whether all `requirements` are available. If not, logs that `name` is skipped, and why.
   * A requirement is a Debian package or a special name such as `root`; see `bootstrap.mjs`.
   */
  hasRequirements(name: string, requirements: readonly string[]): boolean;
  /** Prints a progress message to stderr. */
  log(line: string): void;
  /**
   * Registers a cleanup action, which runs even after a failure. Actions run in reverse order of
   * registration.
   */
  defer(action: () => Promise<void>): void;
}

/**
 * A context with an additional `close` method. Only the code that created the context may close it.
 */
export interface ClosableContext extends BenchContext {
  /** Runs the deferred actions and removes the directory. Idempotent. */
  close(): Promise<void>;
}

/**
 * Creates a context with a new temporary directory.
 *
 * @param missing The missing requirements, as `bootstrap.mjs` lists them: for example a Debian
 *   package, or `root` if the user is not the superuser.
 */
export function createContext(options: BenchOptions, missing: readonly string[]): ClosableContext {
  const directory = mkdtempSync(join(tmpdir(), 'dsh-bench-'));
  const cleanupActions: (() => Promise<void>)[] = [];
  const log = (line: string): void => void process.stderr.write(`bench: ${line}\n`);

  return {
    ...options,
    directory,
    log,
    fullOrQuick: (full, quick) => (options.isQuick ? quick : full),
    hasRequirements(name, requirements) {
      const lacking = requirements.filter((each) => missing.includes(each));
      if (lacking.length > 0) log(`skipped ${name}: it needs ${lacking.join(', ')}`);
      return lacking.length === 0;
    },
    defer: (action) => void cleanupActions.push(action),
    async close() {
      for (let action = cleanupActions.pop(); action; action = cleanupActions.pop()) await action();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}
