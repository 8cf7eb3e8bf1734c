/**
 * The probe of `dshctl doctor`: a self-contained program that is piped over ssh to `dshexec
 * --probe` on each node, so that it works with any installed version of dsh. It changes nothing,
 * apart from writing one file to the directory under test.
 */
import { writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { NODE_DIRECTORIES_FILE } from '../../core/names.ts';
import { runProcessSync } from '../../os/processes/child-process.ts';
import {
  connectDaemon,
  type DaemonLink,
  daemonSocketPaths,
} from '../../clients/daemon/control-client.ts';
import { readUser } from '../../os/user.ts';
import type { CommandResult } from '../../ssh/shell-options.ts';
import {
  type DaemonFacts,
  FACTS_PREFIX,
  type NodeFacts,
  type ProbeRequest,
  readRootDirectoryId,
} from './facts.ts';
import { isKilledAtLogout } from '../../os/logind.ts';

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
  const needsForwarding = !hasSameSystemFiles || directoryError === 'ENOENT';

  return {
    uid: process.getuid!(),
    user: readUser().name,
    dshVersion: /^dshexec (\S+)$/m.exec(version.stdout)?.[1] ?? null,
    daemon,
    directoryError,
    socketObstacle: hasSameSystemFiles || isDegradedAccepted ? '' : checkSockets(dshexec),
    forwardingError: needsForwarding ? checkForwarding(dshexec, callerIds) : '',
    hasNvidiaSmi: runTool(['sh', '-c', 'command -v nvidia-smi']).status === 0,
    isKilledAtLogout: await isKilledAtLogout(),
    clockMs: Date.now(),
    elapsedMs: performance.now(),
  };
}

async function queryDaemon(): Promise<DaemonFacts> {
  const socketPaths = daemonSocketPaths(process.env);
  const daemon = await connectDaemon(socketPaths);
  if (!daemon) return { state: 'absent', sockets: socketPaths };
  const [about, nodes] = await Promise.all([
    daemon.about().catch(() => undefined),
    waitForPeers(daemon),
  ]);
  daemon.close();
  const state = about || nodes ? 'running' : 'unresponsive';
  return { state, sockets: [daemon.path], ...(about && { about }), ...(nodes && { nodes }) };
}

/**
 * Waits for load reports from all peers, for up to three gossip intervals, because a daemon may
 * have just started. Returns the latest node list.
 */
async function waitForPeers(daemon: DaemonLink): Promise<DaemonFacts['nodes']> {
  const listNodes = () => daemon.nodes(undefined, {}).catch(() => undefined);
  let nodes = await listNodes();
  const deadlineMs = performance.now() + PEER_WAIT_MS;
  while (
    performance.now() < deadlineMs &&
    nodes?.some(({ state }) => state === 'down' || state === 'unknown')
  ) {
    await delay(POLL_INTERVAL_MS);
    nodes = (await listNodes()) ?? nodes;
  }
  return nodes;
}

function runTool(argv: readonly string[]): CommandResult {
  try {
    // stdin is empty so that `dshexec --files` (see `checkForwarding`) exits once it has set up the
    // mount namespace.
    return runProcessSync(argv, { input: '', timeout: TOOL_TIMEOUT_MS });
  } catch (error) {
    return { status: null, stdout: '', stderr: (error as Error).message };
  }
}

/**
 * Returns whether the administrator has declared that all nodes have the same system files
 * (programs, libraries and settings), by listing `/` in /etc/dsh/directories.
 */
function areSystemFilesDeclaredIdentical(): boolean {
  return runTool(['grep', '-qx', '/', NODE_DIRECTORIES_FILE]).status === 0;
}

/** Returns why the node cannot forward sockets, or '' if it can. */
function checkSockets(dshexec: string): string {
  return runTool(['sh', '-c', `${dshexec} --sockets probe`]).stdout.trim();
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

/** The probe's input, whose definition dshctl prepends to the program text. */
declare const dshDoctorRequest: ProbeRequest;
const facts = await probe(dshDoctorRequest);
process.stdout.write(`${FACTS_PREFIX}${JSON.stringify(facts)}\n`);
