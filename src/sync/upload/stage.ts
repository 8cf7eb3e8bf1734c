/** Copies an upload into its staging directory on the node, and sends only what the node lacks. */
import { dirname } from 'node:path';
import type { Entry } from '../../project/files/entry.ts';
import {
  InterruptedError,
  isOutOfSpace,
  listBasisOptions,
  sendFiles,
} from '../../project/files/rsync.ts';
import { BASIS_BYTES_MIN } from '../../project/receive/basis.ts';
import type { Comparison } from '../compare/comparison.ts';
import { formatCommand, NodeError } from '../node/shell-session.ts';
import type { UploadPlan } from './upload-plan.ts';

/**
 * Stages the files and directories of a plan with rsync.
 *
 * @param digests Those of the files that have changed locally.
 * @throws A `NodeError`, or an `InterruptedError`.
 */
export async function stageFiles(
  comparison: Comparison,
  { files, directories }: UploadPlan,
  digests: ReadonlyMap<string, string>,
  staging: string,
): Promise<void> {
  const { workspace, local } = comparison;
  const basis = `${workspace.storage}/basis`;
  const copies = formatCopies(comparison, files, digests, basis);
  if (copies.length > 0) await workspace.shell.run(copies.join('\n'));

  const names = [...directories, ...files.map(({ name }) => name)];
  const hasBasis = workspace.hasInterruptedUpload || copies.length > 0;

  async function send(bases: readonly string[]): Promise<void> {
    const options = [
      '--ignore-missing-args',
      '--partial',
      ...listBasisOptions([...bases, workspace.root]),
      // A new directory would otherwise keep the current time, if its own is within the same second.
      '--modify-window=-1',
    ];
    try {
      await sendFiles(workspace.peer, { names, from: local.root, to: staging }, options);
    } catch (error) {
      if (error instanceof InterruptedError) throw error;
      await workspace.shell.run('remove_uploads');
      // The basis may have taken the space.
      if (bases.length > 0 && isOutOfSpace(error as Error)) return await send([]);
      throw new NodeError((error as Error).message, { cause: error });
    }
  }

  await send(hasBasis ? [basis] : []);
}

/** Returns the commands that give each renamed or duplicated file a basis, from the node's own copy. */
function formatCopies(
  { record, remote }: Comparison,
  files: readonly Entry[],
  digests: ReadonlyMap<string, string>,
  basis: string,
): string[] {
  const { common } = record.base;
  const changed = files.filter(
    ({ name, size }) => size >= BASIS_BYTES_MIN && digests.get(name) !== common.get(name)?.digest,
  );
  if (changed.length === 0) return [];
  const large = remote.entries.values().filter(({ size }) => size >= BASIS_BYTES_MIN);
  const originals = new Map(large.map(({ name }) => [common.get(name)?.digest ?? '', name]));
  return changed.flatMap(({ name }) => {
    const original = originals.get(digests.get(name)!);
    if (original === undefined) return [];
    const path = `${basis}/${name}`;
    return formatCommand('copy_basis', `./${original}`, dirname(path), path);
  });
}
