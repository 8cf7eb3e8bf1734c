/** Lists and deletes the storage on nodes (`node-storage.ts`) for `dshctl clean`. Needs no cluster. */
import { resolve } from 'node:path';
import { cleanText } from '../../core/text/clean-text.ts';
import { buildHostScript } from '../../installation/installation.ts';
import { describeRemoval, parseStorageName } from '../../installation/node-storage.ts';
import { listUsedHosts, removeUsedHost } from '../../installation/used-hosts.ts';
import { printLines } from '../../cli/output.ts';
import { failureReason, runOnHost } from '../../ssh/remote-command.ts';
import { splitRemoteShellCommand } from '../../ssh/shell-options.ts';

/** Deleting millions of files takes a while. */
const TIMEOUT_MS = 3_600_000;

/** Returns whether an argument of `dshctl clean` means storage rather than a job. */
export function isStorageName(argument: string): boolean {
  return argument.includes(':') && !/:[\d_]+$/.test(argument);
}

/**
 * Deletes storage. `HOST:DIR` has the storage's own directory, or else the DIR of --node-dir if that
 * is unambiguous. Throws if the storage is in use, or does not exist.
 */
export async function removeStorage(argument: string): Promise<void> {
  const name = resolveStorageName(argument);
  const parsed = parseStorageName(name);
  if (!parsed) throw new Error(`${name} is not dsh's storage; dshctl clean lists the valid names`);
  const { destination, directory } = parsed;
  const records = listUsedHosts().filter(
    (each) => each.destination === destination && each.storage?.directory === directory,
  );
  // $DSH_RSH comes first, because the way to the host may have changed.
  const recordedShell = process.env['DSH_RSH'] ? undefined : records[0]?.remoteShell;
  const result = await runOnHost(
    { name: destination, destination, isLocal: false },
    { argv: recordedShell ?? splitRemoteShellCommand(), timeoutMs: TIMEOUT_MS },
    'exec sh -s',
    buildHostScript(['remove-storage'], { storage: directory }),
  );
  if (result.status !== 0) throw new Error(`cannot delete ${name}: ${failureReason(result)}`);
  await Promise.all(records.map(removeUsedHost));
  if (!/^dsh-deleted$/m.test(result.stdout)) throw new Error(`${name} does not exist`);
  printLines([`deleted ${name}`]);
}

function resolveStorageName(argument: string): string {
  const names = new Set<string>();
  for (const { destination, storage } of listUsedHosts()) {
    const prefix = `${destination}:`;
    if (!storage || !argument.startsWith(prefix)) continue;
    const path = argument.slice(prefix.length);
    if (path !== '' && storage.path === resolve(path)) names.add(prefix + storage.directory);
  }
  return names.size === 1 ? [...names][0]! : argument;
}

/** Names each storage that this machine has used, without contacting any node. */
export function printKeptStorage(): void {
  const lines = listUsedHosts().flatMap(({ destination, storage }) =>
    storage
      ? `kept the storage for ${storage.path}; ${describeRemoval(destination, storage.directory)}`
      : [],
  );
  for (const line of new Set(lines.sort())) printLines([cleanText(line, Infinity)]);
}
