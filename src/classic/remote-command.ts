/**
 * Runs a command on a node, in this directory, which the node shares. dsh-classic makes a lock file
 * here. dshexec on the node waits until it sees the lock, runs the command and removes the lock.
 * Once the lock is gone here, this machine sees all files that the command wrote.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { hostname } from 'node:os';
import { basename, dirname } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { dshexecCommand, splitWords } from '../core/text/shell-command.ts';
import { exitStatuses } from '../core/outcome.ts';

/** Returns the exit status. If this process gets a signal, it ends the command and dies of that signal. */
export async function runOnNode(
  node: string,
  command: readonly string[],
  shell = process.env['DSH_RSH'] || 'ssh',
): Promise<number> {
  const words = splitWords(shell);
  if (!words.ok) throw new Error(`-e ${shell}: ${words.reason}`);
  const [program, ...options] = words.value;
  const isRsh = basename(program!) === 'rsh';
  const lock = `${readDirectory()}/.dsh-${hostname()}-${process.pid}`;
  // rsh does not return the exit status, so a shell on the node writes it to this file.
  const statusFile = `${lock}.status`;
  const wrapper = isRsh ? ['sh', '-c', '(exec "$@"); echo $? >"$0"', statusFile] : [];
  const line = remoteLine([lock, process.umask().toString(8), ...wrapper, ...command]);
  writeFileSync(lock, '', { flag: 'wx' });
  try {
    const child = spawn(program!, [...options, node, line], { stdio: 'inherit' });
    const status = await awaitEnd(child, lock);
    const hasFailed = isRsh ? status !== 0 : shellFailures.includes(status);
    if (hasFailed) return status;
    await awaitRemoval(lock);
    return isRsh ? Number(readFileSync(statusFile, 'utf8')) : status;
  } finally {
    rmSync(lock, { force: true });
    rmSync(statusFile, { force: true });
  }
}

/** With these, ssh, the login shell or dshexec may have failed and said why. Then the lock stays. */
const shellFailures: readonly number[] = [exitStatuses.notStarted, exitStatuses.notFound, 255];

/** $PWD, if it is right: the kernel may have another name for a directory that was mounted on demand. */
function readDirectory(): string {
  const directory = process.cwd();
  const named = process.env['PWD'] ?? '';
  return existsSync(named) && realpathSync(named) === directory ? named : directory;
}

/**
 * The login shell on the node reads this text. It may be sh, csh or fish: in all of them, a backslash
 * makes a character literal unless that is a letter or a digit.
 */
function remoteLine(words: readonly string[]): string {
  // Node.js puts this character where bytes are not UTF-8.
  if (words.some((word) => word.includes('\ufffd'))) throw new Error('expected arguments in UTF-8');
  const quoted = words.map(
    (word) =>
      word.replace(/[^\w/.,:@%+=\-\n\u0080-\uffff]/g, '\\$&').replace(/\n/g, "'\n'") || "''",
  );
  return `${dshexecCommand(process.env['DSH_EXEC'])} ${quoted.join(' ')}`;
}

/** Returns the exit status of the remote shell. */
async function awaitEnd(shell: ChildProcess, lock: string): Promise<number> {
  let received: NodeJS.Signals | undefined;
  for (const signal of ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM'] as const) {
    process.once(signal, () => {
      received = signal;
      // dshexec notices this, and ends the command.
      rmSync(lock, { force: true });
      shell.kill(signal);
    });
  }
  const [status] = (await once(shell, 'exit')) as [number | null];
  // ^C also ends ssh, and sometimes we hear of that first.
  if (status === null || status === 255) await delay(POLL_MS);
  if (received) process.kill(process.pid, received);
  return status ?? 255;
}

const LOCK_DEADLINE_MS = 30_000;
const POLL_MS = 100;

async function awaitRemoval(lock: string): Promise<void> {
  const deadlineMs = performance.now() + LOCK_DEADLINE_MS;
  while (await isListed(lock)) {
    if (performance.now() > deadlineMs) {
      const message = `${lock} is still there: nobody knows whether the command has ended`;
      throw Object.assign(new Error(message), { status: exitStatuses.lost });
    }
    await delay(POLL_MS);
  }
}

/** An NFS client asks the server when it reads a directory, but not when it looks up a name. */
async function isListed(path: string): Promise<boolean> {
  // The command may have removed the directory.
  const names = await readdir(dirname(path)).catch((): string[] => []);
  return names.includes(basename(path));
}
