/**
 * Defines a conformance case: a scenario that must give the same result directly and through dsh.
 *
 * A case is a bash script, because a shell is the best notation for how a command is invoked
 * (redirections, umask, limits, environment, pipes). The script can use:
 *
 *   $dsh         the command prefix: `dsh -H NODE --`, or a no-op wrapper in the direct run
 *   $on          the prefix without `--`, for adding dsh options; requires `directRun`
 *   "${lab[@]}"  the environment variables that dsh needs to find its cluster, for `env -i`
 *   await ARGS   polls until the command ARGS succeeds
 *
 * The script runs in its own empty directory and its own session, with real pipes as standard
 * streams. If the exit status or signal matters, the script should use `exec $dsh …`.
 */

/** The node on which dsh runs the command. */
export type Location = 'remote' | 'local';

/** The observable result of running a case. */
export interface Result {
  /** The exit status, or the signal that terminated the script. */
  readonly exit: number | NodeJS.Signals;
  /**
   * Decoded as latin1 to preserve all bytes. The path of the run's directory is replaced by `@`.
   */
  readonly stdout: string;
  readonly stderr: string;
  /** The files in the directory afterwards, as described by `snapshotFiles`. */
  readonly files: Readonly<Record<string, string>>;
}

/** A signal or input to send once the command's stdout contains `after`. */
export interface Step {
  readonly after: string;
  readonly signal?: NodeJS.Signals;
  readonly input?: string;
}

/** A partial result, in which output may be matched by a pattern. */
export interface Expectation extends Partial<Pick<Result, 'exit' | 'files'>> {
  readonly stdout?: string | RegExp;
  readonly stderr?: string | RegExp;
}

/** A documented way in which the result through dsh may differ from the direct result. */
export interface Difference extends Expectation {
  /** The name of the difference in `docs/internals/conformance.md`. */
  readonly reason: string;
  /** The locations at which the difference is allowed. Default: both. */
  readonly on?: readonly Location[];
}

/** One conformance case. */
export interface Case {
  readonly name: string;
  /** The bash script. */
  readonly run: string;
  /** The equivalent script without dsh. Required if `run` uses a dsh option. */
  readonly directRun?: string;
  /**
   * The standard input. With `steps`, this is only its beginning, and stdin is closed after the
   * last step.
   */
  readonly input?: string;
  readonly steps?: readonly Step[];
  /**
   * The required result of the direct run, which keeps a case from passing vacuously. Default:
   * status 0 and empty stderr.
   */
  readonly expected?: Expectation;
  /** How the result through dsh may differ. */
  readonly difference?: Difference;
  /** The locations at which the case does not apply, and why. */
  readonly skip?: { readonly on: readonly Location[]; readonly reason: string };
  /** True if the case depends on a permission check that root bypasses. */
  readonly requiresNonRoot?: boolean;
}

/**
 * Shell code that opens descriptor 5 on a pipe that is never read, and defines `isFull`, which
 * succeeds once that pipe is full.
 */
export const unreadPipe = String.raw`mkfifo pipe; exec 5<>pipe; rm pipe
  isFull() { perl -e 'ioctl(STDIN, 0x541B, $n = pack("L", 0)); exit(unpack("L", $n) < 65536)' <&5; }`;
