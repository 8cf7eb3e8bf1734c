/** Converts the value of `dsh --after` to a dependency in Slurm's syntax (`dependencies.ts`). */
import type { Result } from '../result.ts';
import { describeAmbiguity, findNamedJobs } from './job-names.ts';
import { formatId, type Job, JOB_ID_PATTERN } from './job.ts';

/** Where a new job is submitted. It can wait only for jobs of the same node. */
export interface AfterContext {
  /** The node that will queue the job. */
  readonly node: string;
  /** Whether the job stays on the local node, rather than being handed over to another. */
  readonly isLocal: boolean;
  /** The user's jobs, including all that `toAfterQuery` selects. */
  readonly jobs: readonly Job[];
}

/** Captures the type, if any, and the colon-separated jobs of one condition. */
const CONDITION_PATTERN = /^(?:(after(?:any|ok|notok|corr)?):)?(.*)$/s;
const CONDITION_SEPARATOR = /([,?])/;

/** Returns the query for the jobs that the value may refer to. */
export function toAfterQuery(after: string): { ids: string[]; names: string[] } {
  const words = after.split(/[,?:]/).filter(Boolean);
  const conditions = [after, ...after.split(CONDITION_SEPARATOR)];
  return { ids: words, names: [...words, ...conditions.map((each) => splitCondition(each).list)] };
}

/**
 * Replaces names with IDs, removes the prefix `NODE:`, and gives the jobs without a condition the
 * type `afterok`. An ID that is unknown is kept, because only the job's node can judge it.
 */
export function toDependency(after: string, context: AfterContext): Result<string> {
  let dependency = '';
  const isOneJob = isNameWithSeparators(splitCondition(after).list, context);
  for (const part of isOneJob ? [after] : after.split(CONDITION_SEPARATOR)) {
    const isKept = ['', ',', '?', 'singleton'].includes(part);
    const converted = isKept ? ({ ok: true, value: part } as const) : toCondition(part, context);
    if (!converted.ok) return { ok: false, reason: `--after: ${converted.reason}` };
    dependency += converted.value;
  }
  return { ok: true, value: dependency };
}

function splitCondition(text: string): { type: string; list: string } {
  const [, type = 'afterok', list = ''] = CONDITION_PATTERN.exec(text)!;
  return { type, list };
}

/** Returns whether a text is one name, such as `lr:0.1,seed:3`, rather than a list of jobs. */
function isNameWithSeparators(text: string, { jobs }: AfterContext): boolean {
  const isIdList = text.split(/[,?:]/).every((word) => JOB_ID_PATTERN.test(word));
  return !isIdList && findNamedJobs(jobs, text).length > 0;
}

function toCondition(text: string, context: AfterContext): Result<string> {
  const { node } = context;
  const { type, list } = splitCondition(text);
  const words = isNameWithSeparators(list, context) ? [list] : list.split(':');
  const ids: string[] = [];
  for (const [at, word] of words.entries()) {
    if (word === node && at < words.length - 1) continue;
    const id = resolveWord(word, words[at - 1] === node, context);
    if (!id) return { ok: false, reason: explainUnknown(list, node) };
    if (!id.ok) return id;
    ids.push(id.value);
  }
  return { ok: true, value: [type, ...ids].join(':') };
}

/** Returns the ID that a word has on the new job's node, or undefined if it is no ID and no name. */
function resolveWord(
  word: string,
  hasNodePrefix: boolean,
  { node, isLocal, jobs }: AfterContext,
): Result<string> | undefined {
  const isOnNode = ({ source }: Job): boolean => (isLocal ? !source : source?.node === node);
  const number = JOB_ID_PATTERN.exec(word)?.[1];
  const asId = number === undefined ? undefined : ({ ok: true, value: word } as const);
  if (asId && hasNodePrefix) return asId;

  const identified = jobs.find(({ id, source }) => !source && String(id) === number);
  const named = findNamedJobs(hasNodePrefix ? jobs.filter(isOnNode) : jobs, word);
  const job = identified ?? named[0];
  if (!job) return asId;
  if (!identified && named.length > 1) return { ok: false, reason: describeAmbiguity(word, named) };
  if (isOnNode(job)) return identified ? asId : { ok: true, value: String(job.id) };

  const id = formatId(job);
  const option = job.source ? `--detach=${job.source.node}` : '--detach without a node';
  const reason = `job ${id} was not submitted to ${node}, so the new job cannot wait for it; use ${option}, or run dshctl wait ${id} and omit --after`;
  return { ok: false, reason };
}

function explainUnknown(list: string, node: string): string {
  const expected = 'expected a job ID such as 17, a name, or a condition such as afterany:17';
  const hint = list.includes(':') ? '; only a job with --detach=NODE can wait for NODE:17' : '';
  return `you have no job ${list} on ${node}; ${expected}${hint}`;
}
