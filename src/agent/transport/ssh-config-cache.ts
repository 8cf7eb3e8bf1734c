/**
 * Tells when the ssh configuration of a name has changed, at no cost to a warm command. ssh itself
 * names the files that it reads. They are watched rather than polled, because a stat(2) on a dead
 * mount would block the agent.
 */
import { type FSWatcher, watch } from 'node:fs';
import { dirname } from 'node:path';
import { buildQueryArgv } from '../../ssh/ssh-config.ts';
import { runProcess } from '../../os/processes/child-process.ts';
import { readText } from '../../os/read-files.ts';
import { isSsh } from '../../ssh/remote-shell.ts';
import { readUser } from '../../os/user.ts';
import type { SshTarget } from './ssh.ts';

/**
 * The interval at which the cache expires, for the changes that inotify misses, such as an edit on
 * another NFS client, or a `Match exec`.
 */
const EXPIRY_MS = 600_000;
const QUERY_TIMEOUT_MS = 5000;
/** Matches the paths that `ssh -v` reports to have read, or to have looked for. */
const PATH_PATTERN = /(?<=Reading configuration data ).*|(?<=: include ).*(?= matched no files)/g;

/**
 * Returns a function that resolves with a text that changes with a target's ssh configuration.
 *
 * @param onChange Called when any name may have come to mean another host.
 */
export function createSshConfigCache(onChange: () => void): (target: SshTarget) => Promise<string> {
  const configs = new Map<string, Promise<string>>();
  const watchers = createWatchers(invalidate);
  setInterval(invalidate, EXPIRY_MS).unref();

  function invalidate(): void {
    watchers.clear();
    configs.clear();
    onChange();
  }

  async function query(key: string, target: SshTarget): Promise<string> {
    const argv = buildQueryArgv(target.remoteShell, target.destination, ['-v', '-G']);
    const settings = { env: target.environment, timeout: QUERY_TIMEOUT_MS };
    const result = await runProcess(argv, settings).catch(() => undefined);
    // After a failure, the files may be on a dead mount, so they are not watched.
    if (result?.status !== 0) {
      configs.delete(key);
      return '';
    }

    const files = listConfigFiles(result.stderr);
    for (const file of files) {
      const mayBeStale = watchers.add(file);
      if (mayBeStale) configs.delete(key);
    }

    // A proxy may depend on the configuration of any other name.
    const hasProxy = /^proxy(?:command|jump) /m.test(result.stdout);
    return hasProxy ? result.stdout + files.map(readText).join('') : result.stdout;
  }

  return async (target) => {
    if (!isSsh(target.remoteShell, target.destination)) return '';
    const key = JSON.stringify([target.remoteShell, target.destination]);
    if (!configs.has(key)) configs.set(key, query(key, target));
    return configs.get(key)!;
  };
}

interface Watchers {
  /** Watches a file and its directory. Returns true if a change may have gone unnoticed so far. */
  add(file: string): boolean;
  clear(): void;
}

function createWatchers(onChange: () => void): Watchers {
  const watchers = new Map<string, FSWatcher>();

  function addPath(path: string, onEvent: (type: string) => void): boolean {
    if (watchers.has(path)) return false;
    try {
      watchers.set(path, watch(path, onEvent).on('error', onChange).unref());
      return true;
    } catch (error) {
      return (error as NodeJS.ErrnoException).code !== 'ENOENT';
    }
  }

  return {
    add(file) {
      const wasFileUnwatched = addPath(file, onChange);
      const wasDirectoryUnwatched = addPath(dirname(file), (type) => {
        if (type === 'rename') onChange();
      });
      return wasFileUnwatched || wasDirectoryUnwatched;
    },
    clear() {
      for (const watcher of watchers.values()) watcher.close();
      watchers.clear();
    },
  };
}

function listConfigFiles(debugOutput: string): string[] {
  const paths = ['~/.ssh/config', ...(debugOutput.match(PATH_PATTERN) ?? [])];
  return paths.map((path) => path.replace(/^~/, () => readUser().home));
}
