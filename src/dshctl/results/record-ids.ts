/** Translates the arguments of `dshctl fetch` and `dshctl clean` to the IDs of handover records. */
import { findFirstJob, hasPart } from '../../handover/caller/records.ts';
import { formatJobId } from '../jobs/job-id.ts';
import { selectOwnJobs } from '../jobs/job-selection.ts';
import { queryLocalNodeName } from '../jobs/submitting-node.ts';

/**
 * Returns the ID of each job, such as `newton:41`. A job that was handed over to the local node is
 * listed without that prefix, but its record has it.
 *
 * @throws Like `selectOwnJobs`.
 */
export async function selectRecordIds(words: readonly string[]): Promise<string[]> {
  const ids = await selectOwnJobs(words, 'refuse');
  if (ids.every(({ node }) => node)) return ids.map(formatJobId);

  const localNode = await queryLocalNodeName();
  return ids.map((id) => {
    const qualified = formatJobId({ ...id, node: id.node ?? localNode });
    return hasPart(findFirstJob(qualified), 'record') ? qualified : formatJobId(id);
  });
}
