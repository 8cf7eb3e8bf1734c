/** Finds the jobs that the arguments of a command refer to, by ID or by name. */
import { dshctlStatuses, exitError } from '../../cli/exit-status.ts';
import { printDiagnostic } from '../../cli/output.ts';
import { tryQueryDaemon } from '../../clients/daemon/daemon-client.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import {
  describeAmbiguity,
  findNamedJobs,
  sortNewestFirst,
} from '../../core/detached/job-names.ts';
import { formatId, type Job } from '../../core/detached/job.ts';
import { isForeground } from '../../core/jobs/job-state.ts';
import type { JobReport } from '../../core/wire/control-report.ts';
import { findFirstJob, hasPart } from '../../handover/caller/records.ts';
import { readUser } from '../../os/user.ts';
import { isStandaloneHost } from './followed-jobs.ts';
import { formatJobId, getIdPrefix, type JobId, parseJobId } from '../../core/detached/job-id.ts';
import { queryLocalNodeName } from './submitting-node.ts';

/** What to do if several jobs have a name. Only a command that just shows a job may take the newest. */
type IfAmbiguous = 'newest' | 'refuse';

/** Splits `newton:train`. */
const NODE_AND_NAME_PATTERN = /^(.+):([^:]+)$/;

/**
 * Returns the job that each word refers to, for a command that works only on the user's own jobs.
 *
 * @throws If `selectJobs` does, or if a job is another user's.
 */
export async function selectOwnJobs(
  words: readonly string[],
  ifAmbiguous: IfAmbiguous,
): Promise<JobId[]> {
  const ids = await selectJobs(words, ifAmbiguous);
  const other = ids.find(({ user }) => user !== undefined);
  if (!other) return ids;
  const fix = process.getuid!() === 0 ? `; use sudo -u ${other.user}` : '';
  throw new Error(`job ${formatJobId(other)} belongs to ${other.user}${fix}`);
}

/**
 * Returns the job that each word refers to. For a job that was
 * submitted on another node itself, the result may still have the name, which that node then resolves.
 *
 * @throws If a word is neither an ID nor a name, is both, or is a name that is refused as ambiguous.
 */
export async function selectJobs(
  words: readonly string[],
  ifAmbiguous: IfAmbiguous,
): Promise<JobId[]> {
  const jobs = await listNamedJobs(words);
  const ids: JobId[] = [];
  for (const word of words) ids.push(await selectJob(word, jobs, ifAmbiguous));
  return ids.map((id) => (id.user === readUser().name ? { ...id, user: undefined } : id));
}

/**
 * Returns the detached job that the user has submitted last from this node. On a terminal, says
 * which one that is.
 *
 * @throws If there is none.
 */
export async function selectLatestJob(): Promise<JobId> {
  const [job] = sortNewestFirst(await callJobService({ op: 'list', isLatest: true }));
  if (!job) throw new Error('you have no detached job; start one with dsh --detach');
  if (process.stderr.isTTY) printDiagnostic(`showing your latest job, ${formatId(job)}`);
  return toJobId(job);
}

/** Returns the jobs that the words may name. IDs keep working if the job service has failed. */
async function listNamedJobs(words: readonly string[]): Promise<readonly Job[]> {
  // A foreground command must not have to wait for the job service.
  const published = words.some((id) => isForeground({ id })) ? await listPublishedJobs() : [];
  const names = words
    .filter((word) => !published.some((job) => isForeground(job) && job.id === word))
    .flatMap((word) => [word, NODE_AND_NAME_PATTERN.exec(word)?.[2] ?? word]);
  if (names.length === 0) return [];
  try {
    return await callJobService({ op: 'list', names });
  } catch (error) {
    if (words.every(parseJobId)) return [];
    throw error;
  }
}

async function selectJob(
  word: string,
  jobs: readonly Job[],
  ifAmbiguous: IfAmbiguous,
): Promise<JobId> {
  const id = parseJobId(word);
  const named = findNamedJobs(jobs, word);
  const others = named.filter((job) => formatId(job) !== word);
  if (id && others.length === 0) return id;
  if (id && (await exists(id))) {
    const qualified = formatJobId({ ...id, node: id.node ?? (await queryLocalNodeName()) });
    const fix = qualified === word ? 'use the ID of the latter' : `use ${qualified} for the former`;
    throw new Error(
      `${word} is both a job's ID and the name of job ${formatId(others[0]!)}; ${fix}`,
    );
  }
  if (named.length > 0) return chooseJob(word, named, ifAmbiguous);

  const [, node, name = ''] = NODE_AND_NAME_PATTERN.exec(word) ?? [];
  // Once its snapshot is deleted, a job is one among all that its node has.
  const handedOver = findNamedJobs(jobs, name).filter(
    (job) =>
      job.source && job.source.node === node && hasPart(findFirstJob(formatId(job)), 'record'),
  );
  if (handedOver.length > 0) return chooseJob(name, handedOver, ifAmbiguous);
  if (node !== undefined && node === (await queryLocalNodeName())) {
    const own = findNamedJobs(jobs, name).filter(({ source }) => !source);
    if (own.length > 0) return chooseJob(name, own, ifAmbiguous, node);
  } else if (node !== undefined && (await isNode(node))) {
    return { node, job: name };
  }
  const message = `no job of yours is named ${word}; expected a job ID such as 41, 41_4, f17 or newton:41, or a name that dshctl jobs lists`;
  throw exitError(message, dshctlStatuses.usage);
}

/** Returns whether there is a job with this ID. For one of another node, that node suffices. */
async function exists({ user, node, job }: JobId): Promise<boolean> {
  if (node !== undefined) return isNode(node);
  if (user === undefined) return (await callJobService({ op: 'list', ids: [job] })).length > 0;
  return (await listPublishedJobs()).some((each) => each.user === user && each.id === job);
}

async function listPublishedJobs(): Promise<readonly JobReport[]> {
  return (await tryQueryDaemon((daemon) => daemon.jobs())) ?? [];
}

/** Returns whether a name is that of a node, or of a standalone host. */
async function isNode(name: string): Promise<boolean> {
  const nodes = (await tryQueryDaemon((daemon) => daemon.nodes())) ?? [];
  return nodes.some((node) => node.name === name) || isStandaloneHost(name);
}

/**
 * Chooses among the jobs of one name, which are sorted newest first.
 *
 * @param localNode Set if the user has put the local node's name before the name.
 */
function chooseJob(
  name: string,
  jobs: readonly Job[],
  ifAmbiguous: IfAmbiguous,
  localNode?: string,
): JobId {
  const newest = toJobId(jobs[0]!, localNode);
  if (jobs.length === 1) return newest;
  const prefix = getIdPrefix({ node: localNode });
  if (ifAmbiguous === 'refuse') throw new Error(describeAmbiguity(name, jobs, prefix));
  printDiagnostic(
    `${jobs.length} jobs are named ${name}; showing the newest, ${formatJobId(newest)}`,
  );
  return newest;
}

function toJobId({ id, source }: Job, localNode?: string): JobId {
  return { node: source?.node ?? localNode, job: String(id) };
}
