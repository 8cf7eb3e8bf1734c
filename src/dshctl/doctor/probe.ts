/**
 * The probe of `dshctl doctor`: a self-contained program that is piped over ssh to `dshexec
 * --probe` on each node, so that it works with any installed version of dsh. It changes nothing,
 * apart from writing one file to the directory under test.
 */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { hostname } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { NODE_DIRECTORIES_FILE } from '../../core/names.ts';
import { daemonSocketPaths, isTrustedSocket } from '../../system/control-client.ts';
import { readUser } from '../../system/user.ts';
import type { CommandResult } from '../remote-shell.ts';
import {
  type DaemonFacts,
  FACTS_PREFIX,
  type NodeFacts,
  type ProbeRequest,
  readRootDirectoryId,
} from './facts.ts';
import { isKilledAtLogout } from './logind.ts';

const RESPONSE_TIMEOUT_MS = 10_000;
const PEER_WAIT_MS = 4500;
const POLL_INTERVAL_MS = 250;
const TOOL_TIMEOUT_MS = 15_000;

async function probe({
  dshexec,
  callerIds,
  directory,
  rootDirectoryId,
  isDegradedAccepted,
}: ProbeRequest): Promise<NodeFacts> {
  const daemon = await queryDaemon();
  const version = runTool(['sh', '-c', `${dshexec} --version`]);
  const directoryError = directory === undefined ? '' : checkWritable(directory);
  const hasSameSystemFiles =
    rootDirectoryId === undefined ||
    rootDirectoryId === readRootDirectoryId() ||
    areSystemFilesDeclaredIdentical();
  return {
    uid: process.getuid!(),
    user: readUser().name,
    dshVersion: /^dshexec (\S+)$/m.exec(version.stdout)?.[1] ?? null,
    daemon,
    directoryError,
    socketObstacle:
      hasSameSystemFiles || isDegradedAccepted
        ? ''
        : runTool(['sh', '-c', `${dshexec} --sockets probe`]).stdout.trim(),
    forwardingError:
      hasSameSystemFiles && directoryError !== 'ENOENT' ? '' : checkForwarding(dshexec, callerIds),
    isKilledAtLogout: await isKilledAtLogout(),
    clockMs: Date.now(),
    elapsedMs: performance.now(),
  };
}

async function queryDaemon(): Promise<DaemonFacts> {
  const socketPaths = daemonSocketPaths(process.env);
  for (const path of socketPaths.filter((each) => isTrustedSocket(each, process.env))) {
    const responses = await sendRequests(path, ['about', 'nodes']);
    if (responses === undefined) continue;
    const about = responses.find((reply) => reply.op === 'about')?.about;
    const nodes = await waitForPeers(path, nodesIn(responses));
    const state = responses.length > 0 ? 'running' : 'unresponsive';
    return { state, sockets: [path], ...(about && { about }), ...(nodes && { nodes }) };
  }
  return { state: 'absent', sockets: socketPaths };
}

/**
 * Waits for load reports from all peers, for up to three gossip intervals, because a daemon may
 * have just started. Returns the latest node list.
 */
async function waitForPeers(
  path: string,
  initial: DaemonFacts['nodes'],
): Promise<DaemonFacts['nodes']> {
  let nodes = initial;
  const deadlineMs = performance.now() + PEER_WAIT_MS;
  while (
    performance.now() < deadlineMs &&
    nodes?.some(({ state }) => state === 'down' || state === 'unknown')
  ) {
    await delay(POLL_INTERVAL_MS);
    nodes = nodesIn((await sendRequests(path, ['nodes'])) ?? []) ?? nodes;
  }
  return nodes;
}

function nodesIn(responses: readonly DaemonResponse[]): DaemonFacts['nodes'] {
  return responses.find((reply) => reply.op === 'nodes')?.nodes;
}

type DaemonResponse = Pick<DaemonFacts, 'about' | 'nodes'> & { readonly op: string };

/**
 * Sends parameterless requests and returns the responses, or undefined if no daemon is listening.
 * This does not use system/control-client.ts for the exchange, because the daemon and this probe
 * may come from different versions of dsh.
 */
function sendRequests(
  path: string,
  ops: readonly string[],
): Promise<readonly DaemonResponse[] | undefined> {
  return new Promise((resolve) => {
    let text = '';
    const socket = connect(path);
    const finish = (): void => {
      socket.destroy();
      const lines = text.split('\n').slice(0, -1);
      resolve(lines.map((line) => JSON.parse(line) as DaemonResponse));
    };
    socket.on('connect', () => {
      socket.end(ops.map((op, id) => `${JSON.stringify({ op, id })}\n`).join(''));
    });
    socket.setTimeout(RESPONSE_TIMEOUT_MS, finish);
    socket.on('data', (chunk) => (text += chunk.toString()));
    socket.on('end', finish);
    socket.on('error', () => resolve(undefined));
  });
}

function runTool([file, ...rest]: readonly string[]): CommandResult {
  // stdin is empty so that `dshexec --files` (see `checkForwarding`) exits once it has set up the
  // mount namespace.
  const { status, stdout, stderr } = spawnSync(file!, rest, {
    encoding: 'utf8',
    input: '',
    timeout: TOOL_TIMEOUT_MS,
  });
  return { status, stdout: stdout ?? '', stderr: stderr ?? '' };
}

/**
 * Returns whether the administrator has declared that all nodes have the same system files
 * (programs, libraries and settings), by listing `/` in /etc/dsh/directories.
 */
function areSystemFilesDeclaredIdentical(): boolean {
  return runTool(['grep', '-qx', '/', NODE_DIRECTORIES_FILE]).status === 0;
}

/** Returns why the node cannot mount forwarded files, or '' if it can. */
function checkForwarding(dshexec: string, callerIds: string): string {
  const { status, stderr } = runTool(['sh', '-c', `${dshexec} --files ${callerIds}`]);
  if (status === 0) return '';
  const reason = stderr.trim().split('\n').at(-1)!.replace('dsh-files: ', '');
  return reason || `dshexec --files: status ${status}`;
}

/** Creates a file in the directory. Returns the error code if that fails, and otherwise ''. */
function checkWritable(directory: string): string {
  try {
    writeFileSync(`${directory}/${hostname()}-${process.pid}`, '');
    return '';
  } catch (error) {
    return (error as NodeJS.ErrnoException).code!;
  }
}

/** dshctl prepends the definition of this variable to the program text. */
declare const dshDoctorRequest: ProbeRequest;
process.stdout.write(`${FACTS_PREFIX}${JSON.stringify(await probe(dshDoctorRequest))}\n`);
