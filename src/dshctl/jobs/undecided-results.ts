/** Tells whether a finished `--sync` job has left results on its node that nobody has decided about. */
import { noDecisions } from '../../project/copy/decisions.ts';
import { findLastRoot, findProject, readDecisions } from '../../project/copy/identity.ts';
import { createPathFilter } from '../../project/copy/path-filter.ts';
import { listProjectRecords } from '../../project/copy/project-record.ts';
import { selectUndecided } from '../../project/copy/remote-results.ts';
import { describeUnfetched } from '../../project/copy/undecided.ts';
import { findRealPath } from '../../project/files/listing.ts';

/** Returns the message about the undecided results of each of these local jobs that has any. */
export function describeUndecidedResults(jobIds: ReadonlySet<string>): Map<string, string> {
  const messages = new Map<string, string>();
  // A record that cannot be read is reported by the commands of its own project.
  for (const { id, unfetched } of jobIds.size > 0 ? listProjectRecords(() => {}) : []) {
    for (const { node, results, jobIds: authors } of unfetched) {
      const concerned = authors.filter((each) => jobIds.has(each));
      if (concerned.length === 0) continue;
      const project = findProject(id);
      const filter = createPathFilter(project ? readDecisions(project) : noDecisions);
      const undecided = selectUndecided(results, filter);
      if (undecided.length === 0) continue;
      const origin = { id, root: findLastRoot(id) };
      const message = describeUnfetched(origin, node, undecided, findRealPath('.') ?? '/');
      for (const each of concerned) messages.getOrInsert(each, message);
    }
  }
  return messages;
}
