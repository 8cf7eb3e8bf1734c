/**
 * Implements `--after` for a handover. A job runs in the snapshot of the jobs that it waits for,
 * because their results will be there. The jobs that share a snapshot are called a _chain_.
 */
import { basename } from 'node:path';
import * as v from 'valibot';
import { unsigned } from '../../core/schema.ts';
import { isWithin } from '../../core/text/path.ts';
import { formatSuggestion } from '../../core/text/shell-command.ts';
import type { Submission } from '../../core/wire/job-service.ts';
import type { Request } from '../../core/wire/request.ts';
import type { Project } from '../../project/copy/identity.ts';
import { DIRECTORY_DIGEST, readDigest } from '../../project/files/digest.ts';
import { selectSendable } from '../../project/copy/tree.ts';
import { isBytecode } from '../../project/files/names.ts';
import type { Snapshot } from '../snapshot.ts';
import type { HandoverRecord } from './record-format.ts';
import { findFirstJob, hasPart, readRecord } from './records.ts';
import type { HandoverSession } from './session.ts';

/** The digest of each file, or the target of each link that depends on its location, by name. */
export type Contents = ReadonlyMap<string, string>;

const prerequisitesSchema = v.array(
  v.object({ id: unsigned, directory: v.string(), hasDirectory: v.boolean() }),
);

/**
 * Returns the first job of the chain that a submission joins, or undefined if it needs a snapshot
 * of its own.
 *
 * @throws If it waits for jobs whose results it cannot see.
 */
export async function findChain(
  session: HandoverSession,
  { dependency, name }: Submission,
): Promise<string | undefined> {
  if (dependency === '') return undefined;
  const { node, notify } = session;
  const response = await session.call('listPrerequisites', dependency, name ?? null);
  const chains = new Set<string>();
  for (const job of v.parse(prerequisitesSchema, response)) {
    const id = `${node}:${job.id}`;
    if (hasPart(id, 'record') && isWithin(job.directory, readRecord(id).directory)) {
      chains.add(findFirstJob(id));
    } else if (job.hasDirectory) {
      throw new Error(
        `--after: ${id} was handed over from another machine; submit this job there, or run dshctl wait ${id} and omit --after`,
      );
    }
  }

  const ids = [...chains];
  if (ids.length > 1) {
    throw new Error(
      `--after: ${ids.join(' and ')} have separate snapshots, and a job can see only one; submit them as one array or with --after, or fetch their results, copy those into the project, and use --include instead of --after`,
    );
  }
  if (ids.length === 0) {
    notify?.("--after names no job with a snapshot, so the job will not see another's results");
  }
  return ids[0];
}

/**
 * Returns a request that selects the files of a chain's snapshot, so that a later job need not
 * repeat `--allow`. Throws if the chain belongs to another project.
 */
export function inheritPaths(request: Request, project: Project, record: HandoverRecord): Request {
  if (project.id !== record.projectId) {
    throw new Error(
      `--after: ${record.id} has a snapshot of another project, ${record.root}; submit this job there, or run dshctl wait ${record.id} and omit --after`,
    );
  }
  return { ...request, allowedPaths: [...record.allowedPaths, ...request.allowedPaths] };
}

/**
 * Checks that a chain's snapshot was made from the files that a new one would have.
 *
 * @param environmentNames The result of `nameEnvironments`.
 * @returns The path on the node of each environment.
 * @throws If the job would silently run with old code or packages.
 */
export function checkUnchanged(
  record: HandoverRecord,
  snapshot: Snapshot,
  environmentNames: readonly string[],
): string[] {
  const command = formatSuggestion(['dshctl', 'rerun', '--update', '--failed', record.id]);

  function refuse(change: string): never {
    throw new Error(
      `--after: the job would run in the snapshot of ${record.id}, but ${change} since; undo that, or first update the snapshot with: ${command}`,
    );
  }

  const change = describeChange(listSubmitted(record), readContents(snapshot));
  if (change) refuse(change);
  return environmentNames.map(
    (name, index) =>
      record.environments.find((path) => basename(path) === name) ??
      refuse(`the environment ${snapshot.environments[index]!.root} has been changed or activated`),
  );
}

/** Describes the first difference between two versions of a project, if there is one. */
export function describeChange(before: Contents, now: Contents): string | undefined {
  // Merely running Python changes its bytecode.
  const names = [...now.keys(), ...before.keys()].filter((each) => !isBytecode(each));
  const name = names.find((each) => before.get(each) !== now.get(each));
  if (name === undefined) return undefined;
  if (!before.has(name)) return `${name} has been added`;
  return now.has(name) ? `${name} has changed` : `${name} has been removed`;
}

function listSubmitted({ submitted, links }: HandoverRecord): Contents {
  const files = submitted.filter(({ digest }) => digest !== '' && digest !== DIRECTORY_DIGEST);
  return new Map([...files.map(({ name, digest }) => [name, digest] as const), ...links]);
}

/** Reads the project. As in git, directories do not count, because every tool creates its caches. */
function readContents({ project, policy }: Snapshot): Contents {
  const files = selectSendable(project, policy).entries.filter(({ kind }) => kind !== 'directory');
  const digests = files.map((entry) => [entry.name, readDigest(project.root, entry)] as const);
  return new Map([...digests, ...project.links]);
}
