/** Copies lists of files to and from a node with rsync. */
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { dropSshNotices } from '../../core/text/ssh-errors.ts';
import { startProcess } from '../../os/processes/child-process.ts';
import { requireProgram } from '../../os/processes/program-search.ts';
import { readTail } from '../../os/streams/tail.ts';
import { FILTER_SCRIPT, type FilteredLogin } from '../../ssh/filtered-login.ts';

/** The other side of a copy. */
export interface RsyncPeer extends FilteredLogin {
  /** Receives the progress of a long transfer, such as `45% (1.23G)`, every few seconds. */
  onProgress?(text: string): void;
}

/** The files to copy. `names` are relative to the directories `from` and `to`. */
interface FileList {
  readonly names: readonly string[];
  readonly from: string;
  readonly to: string;
}

/** The error for a transfer that a signal has stopped, so no further one should start. */
export class InterruptedError extends Error {
  constructor(options?: ErrorOptions) {
    super('interrupted', options);
  }
}

/** The name of the directories in which an interrupted download leaves a file. No result has it. */
export const PARTIAL_DIRECTORY_NAME = '.dsh-fetch-partial';

/** The signals that interrupt a transfer. */
export const INTERRUPTING_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

const COMMON_OPTIONS = [
  '--times',
  '--sparse',
  '--compress',
  '--protect-args',
  '--from0',
  '--files-from=-',
  '--blocking-io',
  `--rsh=sh -c '${FILTER_SCRIPT}' sh`,
];
const PROGRESS_OPTIONS = ['--info=progress2', '--human-readable'];
const progressIntervalMs = { min: 2000, max: 30_000 };
/** rsync's exit status if files were deleted after they were listed. */
const VANISHED_STATUS = 24;
/** rsync's exit status if some files have had errors. */
const PARTIAL_STATUS = 23;

/**
 * Copies files, directories and symbolic links to the node, with their modes.
 *
 * @param options Further options of rsync.
 * @throws A one-line error if rsync fails on either side, or an `InterruptedError`.
 */
export function sendFiles(
  peer: RsyncPeer,
  { names, from, to }: FileList,
  options: readonly string[],
): Promise<void> {
  const args = ['--links', '--perms', '--chmod=Du+rwx', ...options, `${from}/`, `node:${to}/`];
  return runRsync(peer, names, args);
}

/**
 * Copies regular files from the node, which cannot make rsync create links or set special modes.
 * A file that a running job removes or truncates meanwhile is no error, and may not arrive.
 *
 * @param options.bases Directories whose files rsync builds on, if they have the same names.
 * @param options.signal Interrupts the transfer.
 * @throws Like `sendFiles`. The files that have arrived by then are complete.
 */
export function receiveFiles(
  peer: RsyncPeer,
  { names, from, to }: FileList,
  { bases, signal }: { readonly bases: readonly string[]; readonly signal?: AbortSignal },
): Promise<void> {
  const args = [
    '--ignore-missing-args',
    '--chmod=Du+rwx,Fu+r',
    `--partial-dir=${PARTIAL_DIRECTORY_NAME}`,
    ...listBasisOptions(bases),
    // A file would otherwise get the whole mode of its basis.
    '--executability',
    `node:${from}/`,
    to,
  ];
  return runRsync(peer, names, args, { abortSignal: signal, mayShrink: true });
}

/** Returns the options with which directories are only a basis, because sizes and times prove nothing. */
export function listBasisOptions(bases: readonly string[]): string[] {
  return ['--ignore-times', ...bases.map((path) => `--copy-dest=${path}`)];
}

/** Returns whether a transfer has failed because of ENOSPC or EDQUOT. */
export function isOutOfSpace({ message }: Error): boolean {
  return /\((?:28|122)\)|No space left on device|Disk quota exceeded/.test(message);
}

async function runRsync(
  { host, env, onProgress }: RsyncPeer,
  names: readonly string[],
  args: readonly string[],
  { abortSignal, mayShrink }: { abortSignal?: AbortSignal | undefined; mayShrink?: boolean } = {},
): Promise<void> {
  if (names.length === 0) return;
  const progress = onProgress ? PROGRESS_OPTIONS : [];
  const argv = [requireProgram('rsync'), ...COMMON_OPTIONS, ...progress, ...args];
  const rsync = await startProcess(argv, { env, stdio: ['pipe', onProgress ? 'pipe' : 2, 'pipe'] });
  if (onProgress) relayProgress(rsync.stdout!, onProgress);

  const stop = (): boolean => rsync.kill();
  for (const signal of INTERRUPTING_SIGNALS) process.on(signal, stop);
  abortSignal?.addEventListener('abort', stop);
  // Without the prefix, rsync would take a name that starts with # for a comment.
  rsync.stdin!.end(names.map((name) => `./${name}\0`).join(''));
  const [stderr, [status]] = await Promise.all([readTail(rsync.stderr!), once(rsync, 'exit')]);
  for (const signal of INTERRUPTING_SIGNALS) process.off(signal, stop);

  if (rsync.killed) throw new InterruptedError();
  if (status === 0 || status === VANISHED_STATUS) return;
  if (status === PARTIAL_STATUS && mayShrink && hasOnlyShrunk(stderr)) return;
  throw new Error(`the transfer with ${host.name} failed: ${findCause(dropSshNotices(stderr))}`);
}

/**
 * Passes rsync's progress to `onProgress`. The intervals grow, because each report becomes a line
 * of its own.
 */
function relayProgress(output: Readable, onProgress: (text: string) => void): void {
  let intervalMs = progressIntervalMs.min;
  let dueMs = performance.now() + intervalMs;
  output.on('data', (chunk: Buffer) => {
    const [, size, percentage] = [...String(chunk).matchAll(/(\S+) +(\d+%)/g)].at(-1) ?? [];
    if (!percentage || performance.now() < dueMs) return;
    onProgress(`${percentage} (${size})`);
    intervalMs = Math.min(2 * intervalMs, progressIntervalMs.max);
    dueMs = performance.now() + intervalMs;
  });
}

/** Returns whether rsync's only errors are about files that have ended early, which it then discards. */
function hasOnlyShrunk(stderr: string): boolean {
  const errors = stderr.match(/^rsync: .*/gm) ?? [];
  return errors.length > 0 && errors.every((line) => /read errors mapping .*\(61\)$/.test(line));
}

/** Returns the first real error. A broken pipe is only the consequence of an error on the other side. */
function findCause(stderr: string): string {
  const line = /^rsync: (?!.*Broken pipe).*/m.exec(stderr)?.[0] ?? stderr.split('\n')[0]!;
  return line.trim() || 'rsync was killed';
}
