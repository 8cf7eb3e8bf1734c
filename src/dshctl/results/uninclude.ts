/** Implements `dshctl uninclude`. */
import { join, resolve } from 'node:path';
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { printLines, reportError } from '../../cli/output.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import { isWithin } from '../../core/text/path.ts';
import { isIncluded } from '../../sync/include-plan.ts';
import { findProjectName } from '../../sync/includes.ts';
import { listProjectRecords, updateProjectRecord } from '../../sync/state/project-record.ts';

/** Stops including some paths, or lists the included ones if there are none. Returns the exit status. */
export function uninclude(paths: readonly string[]): number {
  if (paths.length === 0) print(listIncludedPaths());
  let status: number = dshctlStatuses.success;
  for (const path of paths) {
    try {
      print(removeIncludes(path).map(describeRemoval));
    } catch (error) {
      status = reportError(error);
    }
  }
  return status;
}

function listIncludedPaths(): string[] {
  const records = listProjectRecords();
  return records
    .flatMap(({ root, includes }) => includes.map(({ name }) => join(root, name)))
    .sort();
}

/** Forgets the included paths at or below a path, and returns them. Throws if there are none. */
function removeIncludes(path: string): string[] {
  const absolute = resolve(path);
  const removed = listProjectRecords().flatMap(({ root }) => {
    // The second form serves a project that is gone.
    const top = findProjectName(root, absolute);
    const isRemoved = (name: string): boolean =>
      top === undefined ? join(root, name) === absolute : isIncluded([top], name);
    const { names } = updateProjectRecord(root, ({ includes }) => ({
      includes: includes.filter(({ name }) => !isRemoved(name)),
      names: includes.map(({ name }) => name).filter(isRemoved),
    }));
    return names.map((name) => join(root, name));
  });
  if (removed.length > 0) return removed;

  const parent = listIncludedPaths().find((each) => isWithin(absolute, each));
  throw new Error(
    parent
      ? `${path} is included only as a part of ${parent}; name that instead`
      : `${path} is not included; dshctl uninclude lists the paths that are`,
  );
}

function describeRemoval(path: string): string {
  return `${path} is no longer included; the nodes keep their files, and commands there see those instead of yours`;
}

function print(lines: readonly string[]): void {
  printLines(lines.map((line) => cleanText(line, Infinity)));
}
