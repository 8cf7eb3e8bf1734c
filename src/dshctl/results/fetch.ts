/** Implements `dshctl fetch`. `src/project/receive.ts` does the work. */
import { existsSync, mkdirSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import * as v from 'valibot';
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { printDiagnostic, printLines, reportError } from '../../cli/output.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import { formatNames } from '../../core/text/name-list.ts';
import { quoteForShell } from '../../core/text/shell-command.ts';
import { loadAccessCheck } from '../../export-policy/path-access.ts';
import {
  getReceiverState,
  type HandoverRecord,
  listRemoteSnapshot,
  locateTrash,
  withRecord,
} from '../../handover/caller/records.ts';
import { type HandoverSession, withSession } from '../../handover/caller/session.ts';
import { isWritable } from '../../os/read-files.ts';
import { listReplacedAndRemoved } from '../../project/history.ts';
import { InstallError } from '../../project/install.ts';
import type { InstallStep } from '../../project/install-plan.ts';
import { findRealPath } from '../../project/listing.ts';
import { receiveResults, type Source } from '../../project/receive.ts';
import { InterruptedError } from '../../project/rsync.ts';
import type { Target } from '../../project/target.ts';

const digestsSchema = v.array(v.tuple([v.string(), v.string()]));

/**
 * Copies each job's results into its project, or else `into`, where several jobs get a subdirectory
 * each. A failure does not stop the other jobs. Returns the exit status.
 */
export async function fetchResults(
  ids: readonly string[],
  into: string | undefined,
): Promise<number> {
  let status: number = dshctlStatuses.success;
  for (const id of new Set(ids)) {
    const subdirectory = into !== undefined && ids.length > 1 ? toDirectoryName(id) : '';
    try {
      const isComplete = await withRecord(id, (record) => fetchJob(record, into, subdirectory));
      if (!isComplete) status = dshctlStatuses.failure;
    } catch (error) {
      status = reportError(error);
      if (error instanceof InterruptedError) break;
    }
  }
  return status;
}

/** scp and rsync would take a name with a colon for a host. */
function toDirectoryName(id: string): string {
  return id.replaceAll(':', '-');
}

/** Returns false if a file that holds data was skipped. Throws on a conflict. */
async function fetchJob(
  record: HandoverRecord,
  into: string | undefined,
  subdirectory: string,
): Promise<boolean> {
  const target = await openTarget(record, into === undefined ? into : join(into, subdirectory));
  const { steps, error } = await withSession(record, printDiagnostic, async (session) => {
    const source = await openSource(session, record);
    const state = getReceiverState(record, target.path);
    const stale = formatNames(listReplacedAndRemoved(source.entries, state.history));
    if (stale) {
      printDiagnostic(`${record.id} has removed ${stale}; the local copy is from an earlier fetch`);
    }
    return receiveResults(source, target, state);
  });

  if (steps.some(({ action }) => action === 'conflict')) {
    throw error ?? reportConflicts(record, target.path, steps);
  }
  for (const step of steps) printStep(step, subdirectory);
  reportRemovals(record.id, steps);
  reportRewrites(record.id, steps);
  if (error instanceof InstallError) {
    throw new Error(`${error.message}; fix that, or use --into DIR`);
  }
  if (error) throw error;
  if (steps.length === 0) printDiagnostic(`${record.id} has no new files in its project`);
  return !steps.some(({ action, entry }) => action === 'skip' && entry.kind !== 'link');
}

async function openTarget({ root }: HandoverRecord, into: string | undefined): Promise<Target> {
  if (into !== undefined) mkdirSync(into, { recursive: true });
  const path = findRealPath(into ?? root);
  if (!path) throw new Error(`the project ${root} is gone; use --into DIR`);
  return { path, isProject: path === root, policy: await loadAccessCheck(path) };
}

async function openSource(session: HandoverSession, record: HandoverRecord): Promise<Source> {
  const root = record.directory;
  return {
    peer: session.peer,
    root,
    entries: await listRemoteSnapshot(session, record),
    readDigests: async (names) => v.parse(digestsSchema, await session.call('hash', root, names)),
  };
}

/** Prints the conflicts, with one line for each reason, and returns the error that ends the fetch. */
function reportConflicts(
  record: HandoverRecord,
  target: string,
  steps: readonly InstallStep[],
): Error {
  const namesByReason = new Map<string, string[]>();
  for (const step of steps) {
    if (step.action !== 'conflict') continue;
    const names = namesByReason.get(step.reason) ?? [];
    names.push(step.entry.name);
    namesByReason.set(step.reason, names);
  }
  for (const [reason, names] of namesByReason) {
    printDiagnostic(`conflict in ${formatNames(names)}: ${reason}`);
  }

  const { id, root, fetched } = record;
  const earlier = fetched.findLast((each) => each.target !== root && each.target !== target);
  const reminder = earlier ? `, whose last fetch went to ${earlier.target}` : '';
  const command = formatFetchCommand(record, suggestDirectory(target, id));
  return new Error(`fetched nothing of ${id}${reminder}; for a new directory, run: ${command}`);
}

/** Returns the command that fetches a job's results into `target`. */
export function formatFetchCommand({ id, root }: HandoverRecord, target: string): string {
  const directory = /^[\w./-]+$/.test(target) ? target : quoteForShell(target);
  return target === root ? `dshctl fetch ${id}` : `dshctl fetch --into ${directory} ${id}`;
}

/** Returns an unused path. It is outside the target if possible, so that later snapshots omit it. */
function suggestDirectory(target: string, id: string): string {
  const parent = dirname(target);
  const isParentUsable = isWritable(parent) && statSync(parent).dev === statSync(target).dev;
  const first = join(
    isParentUsable ? parent : target,
    `${basename(target)}-${toDirectoryName(id)}`,
  );
  let path = first;
  for (let number = 2; existsSync(path); number += 1) path = `${first}.${number}`;
  return path;
}

function printStep(step: InstallStep, subdirectory: string): void {
  const { name, kind } = step.entry;
  if (step.action === 'skip') printDiagnostic(`skipped ${name}: ${step.reason}`);
  if (step.action === 'install' && kind !== 'directory') {
    printLines([cleanText(join(subdirectory, name), Infinity)]);
  }
}

function reportRemovals(id: string, steps: readonly InstallStep[]): void {
  const listFiles = (action: InstallStep['action']): string =>
    formatNames(
      steps
        .filter((step) => step.action === action && step.entry.kind === 'file')
        .map(({ entry }) => entry.name),
    );
  const [moved, kept] = [listFiles('remove'), listFiles('keep')];
  if (moved) printDiagnostic(`moved ${moved}, which ${id} has removed, to ${locateTrash(id)}`);
  if (kept) printDiagnostic(`kept ${kept}, which ${id} has removed, because of local changes`);
}

/** dsh cannot tell a file that the job has touched from one that it has written with the same contents. */
function reportRewrites(id: string, steps: readonly InstallStep[]): void {
  const rewritten = steps.filter((step) => step.action === 'record' && step.differsLocally);
  const names = formatNames(rewritten.map(({ entry }) => entry.name));
  if (names) {
    printDiagnostic(
      `${id} has rewritten ${names} without a change; the local copy differs or is missing`,
    );
  }
}
