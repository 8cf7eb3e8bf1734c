/** Remembers each conflict, so that the user can continue from its results with `dshctl accept`. */
import * as v from 'valibot';
import type { Infer } from '../../core/schema.ts';
import { formatNames } from '../../core/text/name-list.ts';
import { formatSuggestion } from '../../core/text/shell-command.ts';
import { defineRecordFormat } from '../../installation/record-format.ts';
import { storedBaseSchema } from '../../project/files/base.ts';
import { storedEntrySchema } from '../../project/files/entry.ts';
import { readProjectRecord, updateProjectRecord } from '../../project/copy/project-record.ts';
import type { Reporter } from '../protocol.ts';
import { locateManifest } from './state-paths.ts';

/** The information needed to install the results in a conflict's directory. */
export type ConflictManifest = Infer<typeof manifestSchema>;

const manifestSchema = v.object({
  projectId: v.string(),
  repositories: v.array(v.string()),
  remoteRoot: v.string(),
  remoteNowMs: v.number(),
  base: storedBaseSchema,
  changes: v.array(storedEntrySchema),
  removals: v.array(v.string()),
});

/** Formats 0 and 1, in which the project's path was its ID. */
const converted = v.pipe(
  v.object({ ...v.omit(manifestSchema, ['projectId']).entries, root: v.string() }),
  v.transform(({ root, ...rest }) => ({ projectId: root, ...rest })),
);

/** The format of `conflicts/.NAME`. */
export const manifestFormat = defineRecordFormat<ConflictManifest>({
  format: 2,
  schema: manifestSchema,
  migrations: { 0: converted, 1: converted },
  advise: () => 'copy the results into your project yourself',
});

/**
 * Stores a conflict's manifest, and lets the project's next command mention the conflict.
 *
 * @param names The files that both sides have changed, for that notice.
 */
export function recordConflict(directory: string, manifest: ConflictManifest, names: string): void {
  manifestFormat.write(locateManifest(directory), manifest);
  updateProjectRecord(manifest.projectId, ({ conflicts }) => ({
    conflicts: [...conflicts, { directory, names }],
  }));
}

/** Returns the manifest of a conflict's directory, or undefined if it has none. */
export function readManifest(directory: string): ConflictManifest | undefined {
  return manifestFormat.read(locateManifest(directory));
}

/** Records that the user has dealt with a conflict. */
export function resolveConflict(projectId: string, directory: string): void {
  updateProjectRecord(projectId, ({ conflicts }) => ({
    conflicts: conflicts.filter((each) => each.directory !== directory),
  }));
}

/** Warns, once for each conflict on any node, that a command is about to use the local files. */
export function reportUnresolved(projectId: string, report: Reporter): void {
  for (const { directory, names } of readProjectRecord(projectId).conflicts) {
    report(
      'warning',
      `using your local files, although ${names} had a conflict; the node's results are in ${directory}; ${describeChoice(directory)}`,
    );
    resolveConflict(projectId, directory);
  }
}

/** Returns the advice on how to continue from a conflict's results. It ends with the command. */
export function describeChoice(directory: string): string {
  return `to continue from those results, and move your versions to the trash, run: ${formatSuggestion(['dshctl', 'accept', directory])}`;
}

/** Returns the message about results that were refused, and whose copies are in `directory`. */
export function describeRefusal(
  names: readonly string[],
  reason: string,
  directory: string,
): string {
  const copies = names.length > 1 ? 'copies' : 'copy';
  return `refused to install ${formatNames(names)}: ${reason}; review the ${copies} in ${directory}`;
}
