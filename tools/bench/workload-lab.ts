/**
 * Runs workloads (`tools/lab/workloads.ts`) as an ordinary user, on hosts that share nothing but
 * have the same software. h1 is the caller. Benchmarks and the round-trip tests use it.
 */
import { shellQuote } from '../lab/configuration.ts';
import type { NetnsLab } from '../lab/netns.ts';
import {
  descendantsOf,
  listProcesses,
  type ProcessIdentity,
  readArguments,
  signalProcess,
  waitUntilExited,
} from '../lab/process-table.ts';
import { waitUntil } from '../lab/wait.ts';
import type { Workload } from '../lab/workloads.ts';
import type { BenchContext } from './context.ts';
import { copyInstallation, startLabWithSeparateRoots } from './separate-roots.ts';
import { startUserSession, type UserSession } from './user-session.ts';

/** A lab in which each workload has a directory `~/work/NAME` on h1. */
export interface WorkloadLab {
  readonly lab: NetnsLab;
  /**
   * Runs a bash script in `~/work`, by default on h1, and returns its output.
   *
   * @throws If one of its commands fails.
   */
  run(script: string, host?: string): Promise<string>;
  /** Creates a workload's files. */
  add(name: string, workload: Workload): Promise<void>;
  /**
   * Resets a workload, runs `script` in place of its command, and checks the result. Returns the
   * script's time in seconds, or `undefined` if it has ended with the status of timeout(1).
   *
   * @throws If the script fails or the result is wrong.
   */
  time(name: string, script: string): Promise<number | undefined>;
  /** Stops the agent on h1, and waits until the nodes have unmounted its files. */
  stopAgent(): Promise<void>;
  /** Stops the agent, and removes all that dsh has remembered on any host. */
  clearCaches(): Promise<void>;
}

/** Options of a workload lab. */
export interface WorkloadLabOptions {
  readonly hosts: number;
  readonly quotaPercent?: number;
  /**
   * Whether dsh is only installed on each host, so that the user can create the cluster instead of
   * root.
   */
  readonly isBare?: boolean;
  /** The time after which a script is killed. Default: six minutes. */
  readonly scriptTimeoutMs?: number;
}

/**
 * How long to wait after a link has changed, because the daemons' estimate of the RTT follows a
 * slower link within 12 s.
 */
export const LINK_SETTLING_MS = 13_000;

/** Where `time` keeps the script's output. A command's stdout is not a forwarded file. */
const OUTPUT_FILE = '/dev/shm/output';
const TIMEOUT_STATUS = 124;
const UNMOUNT_MS = 10_000;

/** Starts the lab, which is destroyed when the context closes. */
export async function startWorkloadLab(
  context: BenchContext,
  options: WorkloadLabOptions,
): Promise<WorkloadLab> {
  const lab = await startLabWithSeparateRoots(context, { ...options, rootfs: 'debian-workloads' });
  if (options.isBare) await copyInstallation(lab);
  const session = await startUserSession(lab, options.scriptTimeoutMs);
  const added = new Map<string, Workload>();
  return {
    lab,
    run: (script, host) => run(session, script, host),
    async add(name, workload) {
      added.set(name, workload);
      await run(session, `mkdir ${name}; cd ${name}\n${workload.setup ?? ''}`);
    },
    time: (name, script) => time(session, name, added.get(name)!, script),
    stopAgent: () => stopAgent(context, lab),
    async clearCaches() {
      await stopAgent(context, lab);
      for (const { name } of lab.hosts) await run(session, 'rm -rf /var/tmp/dsh-$UID/*', name);
    },
  };
}

async function run(session: UserSession, script: string, host?: string): Promise<string> {
  const { status, stdout, stderr } = await session.run(
    `set -e; export LANG=C.UTF-8\n${script}`,
    host,
  );
  if (status !== 0) throw new Error(`${script}: status ${status}\n${stdout}${stderr}`.trim());
  return stdout;
}

async function time(
  session: UserSession,
  name: string,
  { reset = '', check }: Workload,
  script: string,
): Promise<number | undefined> {
  const output = await run(
    session,
    `cd ${name}; ${reset}
    status=0 start=$EPOCHREALTIME
    { ${script}; } >${OUTPUT_FILE} || status=$?
    echo $status $start $EPOCHREALTIME
    [ $status = 0 ] || [ $status = ${TIMEOUT_STATUS} ] || { cat ${OUTPUT_FILE}; exit $status; }`,
  );
  const [status, start, end] = output.split(' ').map(Number);
  if (status === TIMEOUT_STATUS) return undefined;
  await run(session, `cd ${name}; bash -c ${shellQuote(check)} <${OUTPUT_FILE}`).catch((cause) => {
    throw new Error(`${script}: wrong result: ${(cause as Error).message}`, { cause });
  });
  return end! - start!;
}

async function stopAgent(context: BenchContext, lab: NetnsLab): Promise<void> {
  const find = (host: string, pattern: RegExp): ProcessIdentity[] =>
    lab
      .host(host)
      .processes()
      .filter(({ pid }) => pattern.test(readArguments(pid).join(' ')));
  const agents = find('h1', / --agent /);
  const processes = descendantsOf(listProcesses(), agents);
  for (const agent of agents) signalProcess(agent, 'SIGTERM');
  await waitUntilExited(processes);
  const findMounts = () => lab.hosts.flatMap(({ name }) => find(name, /dsh-files mount /));
  await waitUntil('the nodes to unmount', () => findMounts().length === 0, UNMOUNT_MS).catch(() => {
    // A node that the agent's last message has not reached would wait for a new login.
    context.log('killing a mount that has outlived its agent');
    for (const mount of findMounts()) signalProcess(mount, 'SIGKILL');
  });
}
