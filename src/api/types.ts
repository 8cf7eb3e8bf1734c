/** The options, the outcome and the error that the API's functions share. */
import type { Readable, Writable } from 'node:stream';

/** What follows the command: its arguments, the options, or both. */
export type CommandParameters<Options> =
  [options?: Options] | [args: readonly string[], options?: Options];

/** The options that every function accepts. */
export interface ProcessOptions {
  readonly cwd?: string | URL | undefined;
  /** Environment variables that extend `process.env`. */
  readonly env?: NodeJS.ProcessEnv | undefined;
  /** Stops the call, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** The streams of a foreground command. */
export interface StreamOptions {
  /** The command's standard input, which is empty by default. */
  readonly input?: string | Uint8Array | Readable | undefined;
  /**
   * Where the output goes instead of into the result. A stream is ended, unless it is a standard
   * one.
   */
  readonly stdout?: Writable | 'inherit' | 'ignore' | undefined;
  readonly stderr?: StreamOptions['stdout'];
  /** The most bytes to buffer from each of stdout and stderr. Default: 100 MB. */
  readonly maxBuffer?: number | undefined;
}

/** How a command has ended. */
export interface Outcome {
  /**
   * The kind of outcome. A `lost` command may have done any part of its work. A `not-started` one
   * is safe to retry.
   */
  readonly kind: 'exited' | 'killed' | 'lost' | 'timed-out' | 'not-started';
  /** The exit status as a shell reports it, so 128 plus the number of a fatal signal. */
  readonly exitCode: number;
  /** Why the command was lost or did not start. */
  readonly reason?: string | undefined;
}

const STDERR_CHARACTERS_MAX = 2000;

/** The error for a command that has failed, or a request that dsh could not carry out. */
export class DshError extends Error {
  override readonly name = 'DshError';
  /**
   * The kind of failure. `request-failed` describes `submit`, `wait` or `listNodes` itself, and not
   * a job.
   */
  readonly kind: Outcome['kind'] | 'request-failed';
  readonly exitCode: number;
  /** The buffered output. It is empty for a job, whose output is in `dshctl logs`. */
  readonly stdout: string;
  readonly stderr: string;

  /**
   * Creates the error for a failure of `subject`.
   *
   * @internal
   */
  constructor(
    subject: string,
    { kind, exitCode, reason, stdout = '', stderr = '' }: Failure,
    options?: ErrorOptions,
  ) {
    const details = reason || stderr.slice(-STDERR_CHARACTERS_MAX);
    super(
      `${subject}: ${kind.replace('-', ' ')} (status ${exitCode})\n${details}`.trimEnd(),
      options,
    );
    this.kind = kind;
    this.exitCode = exitCode;
    this.stdout = stdout;
    this.stderr = stderr;
  }
}

/**
 * The details from which a `DshError` is created.
 *
 * @internal
 */
type Failure = Omit<Outcome, 'kind'> & Pick<DshError, 'kind'> & Partial<DshError>;
