/**
 * Tells when the ssh configuration of a name has changed, at no cost to a warm command. ssh itself
 * names the files that it reads. They are watched rather than polled, because a stat(2) on a dead
 * mount would block the agent.
 */
import { type FSWatcher, watch } from 'node:fs';
import { dirname } from 'node:path';
import { runProcess } from '../../os/processes/child-process.ts';
import { readText } from '../../os/read-files.ts';
import { isSsh } from '../../ssh/remote-shell.ts';
import { readUser } from '../../os/user.ts';
import type { SshTarget } from './ssh.ts';

/** For the changes that inotify misses, such as an edit on another NFS client, or a `Match exec`. */
const EXPIRY_MS = 600_000;
const QUERY_TIMEOUT_MS = 5000;
const PATH_PATTERN = /(?<=Reading configuration data ).*|(?<=: include ).*(?= matched no files)/g;

/**
 * Returns a function that resolves with a text that changes with a target's ssh configuration.
 *
 * @param onChange Called when any name may have come to mean another host.
 */
export function createSshConfigCache(onChange: () => void): (target: SshTarget) => Promise<string> {
  const configs = new Map<string, Promise<string>>();
  const watchers = new Map<string, FSWatcher>();
  setInterval(invalidate, EXPIRY_MS).unref();

  function invalidate(): void {
    for (const watcher of watchers.values()) watcher.close();
    watchers.clear();
    configs.clear();
    onChange();
  }

  /** Starts watching a path. Returns true if a change to it may have gone unnoticed so far. */
  function addWatch(path: string, isFile: boolean): boolean {
    if (watchers.has(path)) return false;
    try {
      const onEvent = (type: string) => (isFile || type === 'rename') && invalidate();
      watchers.set(path, watch(path, onEvent).on('error', invalidate).unref());
      return true;
    } catch (error) {
      return (error as NodeJS.ErrnoException).code !== 'ENOENT';
    }
  }

  async function query(key: string, target: SshTarget): Promise<string> {
    const [program = 'ssh', ...options] = target.remoteShell;
    const argv = [program, ...options, '-v', '-G', '--', target.destination];
    const settings = { env: target.environment, timeout: QUERY_TIMEOUT_MS };
    const result = await runProcess(argv, settings).catch(() => undefined);
    const output = result?.status === 0 ? result : undefined;
    const { stdout = '', stderr = '' } = output ?? {};
    const paths = ['~/.ssh/config', ...(stderr.match(PATH_PATTERN) ?? [])];
    const files = paths.map((path) => path.replace(/^~/, () => readUser().home));
    // After a failure, the files may be on a dead mount.
    const misses =
      output && files.flatMap((file) => [addWatch(file, true), addWatch(dirname(file), false)]);
    if (!misses || misses.includes(true)) configs.delete(key);
    // A proxy may depend on the configuration of any other name.
    return /^proxy(?:command|jump) /m.test(stdout) ? stdout + files.map(readText).join('') : stdout;
  }

  return async (target) => {
    if (!isSsh(target.remoteShell, target.destination)) return '';
    const key = JSON.stringify([target.remoteShell, target.destination]);
    if (!configs.has(key)) configs.set(key, query(key, target));
    return configs.get(key)!;
  };
}
