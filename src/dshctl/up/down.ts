/** `dshctl down`: ends the cluster that `dshctl up` has made, or takes machines out of it. */
import { explainUnknownNode } from '../../core/cluster/cluster.ts';
import { listDetachedJobs } from '../../system/detached-jobs.ts';
import {
  exitStatuses,
  failure,
  readShell,
  type RemoteShell,
  type ShellOptions,
} from '../exit-status.ts';
import { forAll, type Host } from '../remote-command.ts';
import { countText } from '../../core/text/quantity.ts';
import { print } from '../output.ts';
import { findOwnName, listMembers, readOwnCluster, removeNodes } from './cluster-files.ts';
import { requestShutdown } from './run-setup.ts';
import type { InspectRequest, ServiceResponse } from './setup/protocol.ts';
import { bringUp, describeResults } from './steps.ts';

interface DownOptions extends ShellOptions {
  readonly force?: boolean;
}

export async function down(words: readonly string[], options: DownOptions): Promise<number> {
  const shell = readShell(options);
  const { cluster, key } = readOwnCluster();
  if (cluster === '') {
    throw failure('there is no cluster of yours: nothing to end', exitStatuses.failed);
  }
  const members = listMembers([], findOwnName(cluster), cluster);
  const leaving = words.length === 0 ? members : findLeaving(words, members);
  const answers = await endAll(leaving, members[0]!.name, options.force ?? false, shell);
  print(describeAnswers(answers));
  let isDone = answers.every(({ reason }) => reason === undefined);
  if (words.length > 0) {
    const hosts = members.filter((member) => !leaving.includes(member));
    const rest = removeNodes(cluster, words);
    const results = await bringUp({ hosts, shell, cluster: rest, key, isDryRun: false });
    print(describeResults(results));
    isDone &&= results.every((result) => result.isDone);
  }
  return isDone ? exitStatuses.done : exitStatuses.failed;
}

function findLeaving(words: readonly string[], members: readonly Host[]): readonly Host[] {
  return words.map((word) => {
    const found = members.find(({ name }) => name === word);
    if (found?.isHere) {
      const reason = `${word} is this machine; run dshctl down ${word} on another one`;
      throw failure(reason, exitStatuses.misuse);
    }
    if (found) return found;
    const names = members.map(({ name }) => name);
    throw failure(explainUnknownNode(word, names), exitStatuses.misuse);
  });
}

interface Answer extends ServiceResponse {
  readonly member: Host;
  /** Why it failed. */
  readonly reason?: string;
}

/** Throws an Error of one line if detached jobs run. Then nothing has ended. */
async function endAll(
  members: readonly Host[],
  caller: string,
  isForced: boolean,
  shell: RemoteShell,
): Promise<readonly Answer[]> {
  const inspected = await runOnAll(members, shell, { op: 'inspect', caller });
  const jobs = listEndangered(inspected, caller);
  if (jobs.length > 0 && !isForced) {
    const names = jobs.join(', ');
    const fix = 'wait for them, or end them with --force';
    throw failure(`there are detached jobs: ${names}; ${fix}`, exitStatuses.failed);
  }
  const isReady = (answer: Answer): boolean => answer.reason === undefined && !answer.isSeparate;
  const ready = inspected.filter(isReady).map(({ member }) => member);
  const ended: Answer[] = [];
  // This machine is the last, because dshctl may be among the files to remove.
  for (const isHere of [false, true]) {
    const next = ready.filter((member) => member.isHere === isHere);
    ended.push(...(await runOnAll(next, shell, { op: 'stop' })));
  }
  return [...inspected.filter((answer) => !isReady(answer)), ...ended];
}

/** The detached jobs that these machines keep, or run for this one. In root's cluster, they go on. */
function listEndangered(inspected: readonly Answer[], caller: string): readonly string[] {
  if (process.getuid!() === 0) return [];
  const kept = inspected.flatMap(({ jobs = [], member }) =>
    jobs.map((name) => `${member.name}:${name}`),
  );
  const own = listDetachedJobs().filter(
    ({ state, node }) =>
      state.kind === 'running' && inspected.some(({ member }) => member.name === node),
  );
  return [...new Set([...kept, ...own.map(({ name }) => `${caller}:${name}`)])];
}

function runOnAll(
  members: readonly Host[],
  shell: RemoteShell,
  request: InspectRequest | { readonly op: 'stop' },
): Promise<readonly Answer[]> {
  return forAll('stopping dshd', members, async (member) => {
    try {
      return { ...(await requestShutdown(member, shell, request)), member };
    } catch (error) {
      return { member, reason: (error as Error).message };
    }
  });
}

function describeAnswers(answers: readonly Answer[]): string {
  const failed = answers.filter(({ reason }) => reason !== undefined);
  const separate = answers.filter(({ isSeparate }) => isSeparate);
  const ended = answers.length - failed.length - separate.length;
  return [
    ...failed.map(({ member, reason }) => `${member.name}  FAILED: ${reason}`),
    ...separate.map(({ member }) => `${member.name}  goes on: this machine is not in its cluster`),
    `dshd has ended on ${countText(ended, 'machine')}`,
  ]
    .map((line) => `${line}\n`)
    .join('');
}
