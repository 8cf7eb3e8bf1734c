/** Deals with the results that cannot go into the project. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { basename } from 'node:path';
import { type InstallStep, isTooLong } from '../project/install-plan.ts';
import { type Entry } from '../project/listing.ts';
import { receiveResults, type Source } from '../project/receive.ts';
import type { Comparison } from './comparison.ts';
import { readLocalEntry } from './file-set.ts';
import { locateState, updateState } from './record.ts';
import { listChangingFiles, readRemoteDigests } from './remote-listing.ts';

/** How much of a name a message shows, so that the agent does not truncate the reason after it. */
const NAME_CHARACTERS_MAX = 200;

/**
 * Copies results into a new directory, and returns its path. They have then reached the caller, so
 * the project's files may replace them. Updates the record.
 *
 * @throws If they cannot all be copied. The directory is then removed.
 */
export async function divertResults(
  comparison: Comparison,
  entries: readonly Entry[],
): Promise<string> {
  const { record, local } = comparison;
  const path = createConflictDirectory(local.root);
  const steps = await receiveInto(path, toSource(comparison, entries)).catch((error: Error) => {
    rmSync(path, { recursive: true, force: true });
    throw error;
  });

  for (const { entry } of steps.filter(({ action }) => action === 'install')) {
    const { name, version } = entry;
    // Without common contents, the absence of the local file is not taken for a deletion.
    const isResult = record.files.get(name)?.isCreated;
    if (isResult && !readLocalEntry(local.root, name)) record.files.delete(name);
    updateState(record, name, { version, divertedTo: path, isSkipped: false });
  }
  recordSkips(comparison, steps);
  return path;
}

function createConflictDirectory(root: string): string {
  const parent = locateState('conflicts');
  mkdirSync(parent, { recursive: true, mode: 0o700 });
  const day = new Date().toISOString().slice(0, 'YYYY-MM-DD'.length);
  return mkdtempSync(`${realpathSync(parent)}/${basename(root)}-${day}-`);
}

async function receiveInto(path: string, source: Source): Promise<readonly InstallStep[]> {
  const target = { path, policy: () => true };
  const state = { history: { sent: [], delivered: [] }, trash: path, save() {} };
  const { steps, error } = await receiveResults(source, target, state);
  if (error) throw error;
  for (const step of steps) {
    if (step.action === 'conflict') {
      throw new Error(`cannot save ${step.entry.name}: ${step.reason}`);
    }
  }
  return steps;
}

/** Reports each skipped entry, once for each version of it. Only one that holds data is a failure. */
export function recordSkips({ record, report }: Comparison, steps: readonly InstallStep[]): void {
  for (const step of steps) {
    if (step.action !== 'skip') continue;
    const { name, kind, version } = step.entry;
    updateState(record, name, { version, divertedTo: undefined, isSkipped: true });
    // The contents of a directory with such a name are not listed.
    const holdsData =
      isTooLong(name) || kind === 'file' || (kind === 'other' && !/^[bcps] /.test(version));
    const label =
      name.length > NAME_CHARACTERS_MAX ? `${name.slice(0, NAME_CHARACTERS_MAX)}...` : name;
    report(holdsData ? 'failure' : 'notice', `skipped ${label}: ${step.reason}`);
  }
}

/** Returns the source from which `receiveResults` gets these entries of a workspace. */
export function toSource({ workspace, remote }: Comparison, entries: readonly Entry[]): Source {
  const { peer, root, shell } = workspace;
  async function readDigests(names: readonly string[]): Promise<[string, string][]> {
    const files = names.map((name) => remote.entries.get(name)!);
    return [...(await readRemoteDigests(shell, files))];
  }
  const listChanging = (files: readonly Entry[]) => listChangingFiles(workspace, files);
  return { peer, root, entries, readDigests, listChanging };
}
