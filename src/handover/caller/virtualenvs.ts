/** Adds the project's inactive virtualenvs to a snapshot, because a script may activate one. */
import { findRealPath } from '../../project/files/listing.ts';
import { logIfHandoverBug } from '../error-log.ts';
import { isSystemPath } from '../paths.ts';
import type { Python } from '../python.ts';
import {
  addVirtualenv,
  listVirtualenvs,
  type Snapshot,
  type SnapshotRequest,
} from '../snapshot.ts';
import { contains, queryLocations } from './locations.ts';
import { checkImports, listLinkTargets } from './references.ts';
import type { HandoverSession } from './session.ts';

/**
 * Returns the snapshot with each inactive virtualenv that will work on the node. The others get a
 * notice.
 *
 * @param skipReason Why none can be copied, if that is already known.
 */
export async function addInactiveVirtualenvs(
  session: HandoverSession,
  request: SnapshotRequest,
  snapshot: Snapshot,
  skipReason: string | undefined,
): Promise<Snapshot> {
  const { root } = snapshot.project;
  const names = listVirtualenvs(root).filter(
    (name) => !contains(snapshot.project, `${root}/${name}`),
  );
  let result = snapshot;
  for (const name of names) {
    try {
      if (skipReason) throw new Error(skipReason);
      const candidate = addVirtualenv(result, name);
      await checkLastVirtualenv(session, request, candidate);
      result = candidate;
    } catch (error) {
      logIfHandoverBug(error);
      session.notify?.(`skipped the virtualenv ${name}: ${(error as Error).message}`);
    }
  }
  return result;
}

async function checkLastVirtualenv(
  session: HandoverSession,
  request: SnapshotRequest,
  snapshot: Snapshot,
): Promise<void> {
  const python = snapshot.otherPythons.at(-1)!;
  checkImports(snapshot, python);
  await checkSystemPython(session, python);

  const linked = listLinkTargets(snapshot.environments).filter(findRealPath);
  const locate = await queryLocations(session, request, snapshot, linked);
  const missing = linked.find((path) => locate(path) === 'missing');
  if (missing) throw new Error(`it links to ${missing}, which ${session.node} does not share`);
}

/**
 * Throws if the node lacks the system Python that a virtualenv is based on. With a broken link to
 * its interpreter, an activated virtualenv would silently run another Python.
 */
async function checkSystemPython(
  { call, node }: HandoverSession,
  { program, version, base }: Python,
): Promise<void> {
  if (!isSystemPath(base)) return;
  const interpreter = findRealPath(program)!;
  const path = isSystemPath(interpreter) ? interpreter : `${base}/bin/python${version}`;
  const [remote] = await call('identify', [path]);
  if (!remote) throw new Error(`it needs Python ${version}, but ${node} has no ${path}`);
}
