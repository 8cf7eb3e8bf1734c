/**
 * Runs a command on a node that shares the current directory, using a lock file as a coherence
 * barrier.
 *
 * dsh-classic creates the lock file. On the remote node, dshexec waits until the lock file is
 * visible, runs the command and removes the lock file. Once the lock file has disappeared on the
 * local node, all files that the command wrote are visible there too.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { hostname } from 'node:os';
import { basename, dirname } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { splitArguments } from '../core/text/shell-command.ts';
import { startProcess } from '../os/processes/child-process.ts';
import { dshexecCommand } from '../ssh/remote-shell.ts';
import { exitStatuses } from '../core/outcome.ts';

const SSH_ERROR_STATUS = 255;
/** The ASCII characters that may be special to a shell, except the newline, which needs quotes. */
const SPECIAL_CHARACTERS = /[^\w/.,:@%+=\-\n\u0080-\uffff]/g;

/**
 * Runs `command` on `node` and returns its exit status. If this process receives a signal, it
 * terminates the command and then dies of the same signal.
 *
 * @param remoteShell The remote shell program and its options, as one string.
 */
export async function runOnNode(
  node: string,
  command: readonly string[],
  remoteShell = process.env['DSH_RSH'] || 'ssh',
): Promise<number> {
  const shellArgv = splitArguments(remoteShell);
  if (!shellArgv.ok) throw new Error(`-e ${remoteShell}: ${shellArgv.reason}`);
  const isRsh = basename(shellArgv.value[0]!) === 'rsh';
  const lockPath = `${getCurrentDirectory()}/.dsh-${hostname()}-${process.pid}`;
  // rsh does not return the exit status, so a shell on the node writes it to this file.
  const statusFile = `${lockPath}.status`;
  const wrapper = isRsh ? ['sh', '-c', '(exec "$@"); echo $? >"$0"', statusFile] : [];
  const remoteCommand = formatRemoteCommand([
    lockPath,
    process.umask().toString(8),
    ...wrapper,
    ...command,
  ]);

  writeFileSync(lockPath, '', { flag: 'wx' });
  try {
    const child = await startProcess([...shellArgv.value, node, remoteCommand], {
      stdio: 'inherit',
    });
    const status = await waitForExit(child, lockPath);
    const hasLaunchFailed = isRsh ? status !== 0 : launchFailureStatuses.includes(status);
    if (hasLaunchFailed) return status;
    await waitForRemoval(lockPath);
    return isRsh ? Number(readFileSync(statusFile, 'utf8')) : status;
  } finally {
    rmSync(lockPath, { force: true });
    rmSync(statusFile, { force: true });
  }
}

/**
 * Exit statuses that may come from ssh, the login shell or dshexec instead of the command. In that
 * case, the failed program has already printed the reason, and dshexec will not remove the lock
 * file.
 */
const launchFailureStatuses: readonly number[] = [
  exitStatuses.notStarted,
  exitStatuses.notFound,
  SSH_ERROR_STATUS,
];

/**
 * Returns the current directory. Prefers $PWD if it is valid, because for an automounted directory,
 * getcwd(3) may return a different path than the one that the user entered.
 */
function getCurrentDirectory(): string {
  const directory = process.cwd();
  const pwd = process.env['PWD'] ?? '';
  return existsSync(pwd) && realpathSync(pwd) === directory ? pwd : directory;
}

/**
 * Returns the dshexec command line, quoted for the remote login shell. That shell may be sh, csh or
 * fish, so the quoting uses backslashes, which escape punctuation and spaces in all three.
 */
function formatRemoteCommand(args: readonly string[]): string {
  // Node.js substitutes this character for bytes that are not valid UTF-8.
  if (args.some((arg) => arg.includes('\ufffd'))) throw new Error('expected arguments in UTF-8');
  return `${dshexecCommand(process.env)} ${args.map(escapeArgument).join(' ')}`;
}

function escapeArgument(arg: string): string {
  if (arg === '') return "''";
  return arg.replace(SPECIAL_CHARACTERS, '\\$&').replaceAll('\n', "'\n'");
}

/** Waits for the remote shell, forwarding signals to it, and returns its exit status. */
async function waitForExit(shell: ChildProcess, lockPath: string): Promise<number> {
  let receivedSignal: NodeJS.Signals | undefined;
  for (const signal of ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM'] as const) {
    process.once(signal, () => {
      receivedSignal = signal;
      // dshexec notices the removal and terminates the command.
      rmSync(lockPath, { force: true });
      const isForwarded = shell.kill(signal);
      // On ^C, ssh may already have exited, and older versions do so with status 0.
      if (!isForwarded) process.kill(process.pid, signal);
    });
  }

  const [status] = (await once(shell, 'exit')) as [number | null];
  // ^C also kills ssh, whose exit is sometimes reported before this process handles its own SIGINT.
  if (status === null || status === SSH_ERROR_STATUS) await delay(POLL_INTERVAL_MS);
  if (receivedSignal) process.kill(process.pid, receivedSignal);
  return status ?? SSH_ERROR_STATUS;
}

const LOCK_TIMEOUT_MS = 30_000;
const POLL_INTERVAL_MS = 100;

async function waitForRemoval(lockPath: string): Promise<void> {
  const deadlineMs = performance.now() + LOCK_TIMEOUT_MS;
  while (await isListed(lockPath)) {
    if (performance.now() > deadlineMs) {
      const message = `${lockPath} was not removed: the command's outcome is unknown`;
      throw Object.assign(new Error(message), { status: exitStatuses.lost });
    }
    await delay(POLL_INTERVAL_MS);
  }
}

/**
 * Returns whether a file exists, by listing its directory. To list a directory, an NFS client
 * queries the server. To look up a single name, the client would use its cache.
 */
async function isListed(path: string): Promise<boolean> {
  // The command may have removed the directory.
  const names = await readdir(dirname(path)).catch((): string[] => []);
  return names.includes(basename(path));
}
