/** Tells whether a finished `--sync` job has left results on its node that nobody has decided about. */
import { noDecisions } from '../../project/copy/decisions.ts';
import { findLastRoot, findProject, readDecisions } from '../../project/copy/identity.ts';
import { createPathFilter } from '../../project/copy/path-filter.ts';
import { listProjectRecords } from '../../project/copy/project-record.ts';
import { selectUndecided } from '../../project/copy/remote-results.ts';
import { describeUnfetched } from '../../project/copy/undecided.ts';
import { findRealPath } from '../../project/files/listing.ts';

/** Returns the message about a local job's undecided results, if it has any. */
export function describeUndecidedResults(jobId: string): string | undefined {
  // A record that cannot be read is reported by the commands of its own project.
  for (const { id, unfetched } of listProjectRecords(() => {})) {
    for (const { node, results } of unfetched.filter(({ jobIds }) => jobIds.includes(jobId))) {
      const project = findProject(id);
      const filter = createPathFilter(project ? readDecisions(project) : noDecisions);
      const undecided = selectUndecided(results, filter);
      if (undecided.length === 0) continue;
      return describeUnfetched(
        { id, root: findLastRoot(id) },
        node,
        undecided,
        findRealPath('.') ?? '/',
      );
    }
  }
  return undefined;
}
