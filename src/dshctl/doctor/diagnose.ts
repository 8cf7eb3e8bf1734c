/**
 * Runs the probe program (`probe.ts`) on all nodes concurrently, and passes the facts that it
 * collects to the checks of `dshctl doctor`.
 */
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { isVariableOn } from '../../core/text/boolean.ts';
import { validate } from '../../core/schema.ts';
import { quoteForShell, suggestDshctl } from '../../core/text/shell-command.ts';
import { isWritable } from '../../os/read-files.ts';
import { removeTree } from '../../os/write-files.ts';
import { dshexecCommand } from '../../ssh/remote-shell.ts';
import { connectDaemon } from '../../clients/daemon/control-client.ts';
import { openTunnels } from '../../clients/daemon/open-tunnels.ts';
import { exitError, dshctlStatuses } from '../../cli/exit-status.ts';
import type { RemoteShell } from '../../ssh/shell-options.ts';
import { parseRemoteJson } from '../../ssh/remote-dshctl.ts';
import { mapWithProgress, type Host, runOnHost } from '../../ssh/remote-command.ts';
import { formatCount } from '../../core/text/quantity.ts';
import { installationRoot } from '../../installation/installation.ts';
import { checks, type ExaminedNode, type Finding, findProblems } from './checks.ts';
import {
  FACTS_PREFIX,
  type NodeFacts,
  nodeFactsSchema,
  type ProbeRequest,
  readRootDirectoryId,
} from './facts.ts';
import { queryJobGpus } from './gpus.ts';
import { diagnoseSshFailure } from './ssh-failure.ts';

interface DiagnoseOptions {
  /**
   * The directory that all nodes should be able to use. The default is the current directory, or
   * the home directory if the current one is not writable. If neither is, none is checked.
   */
  readonly directory?: string | undefined;
  /** Whether to run nvidia-smi in a job. A daemon that has just started would not agree with it yet. */
  readonly comparesGpus?: boolean;
}

/**
 * Probes the hosts and returns all findings.
 *
 * @throws A usage error if the directory is not writable on the local node.
 */
export async function diagnose(
  hosts: readonly Host[],
  shell: RemoteShell,
  { directory = findWritableDirectory(), comparesGpus = false }: DiagnoseOptions = {},
): Promise<readonly Finding[]> {
  const daemon = await connectDaemon();
  if (daemon) {
    daemon.close();
    const tunnelOptions = { shell: shell.argv, environment: process.env, retriesFailedNodes: true };
    await openTunnels(daemon.path, tunnelOptions);
  }

  const sentinel = directory && createSentinelDirectory(directory);
  try {
    const results = await mapWithProgress(
      'checking nodes',
      hosts,
      async (host): Promise<ExaminedNode | Finding> => {
        const node = await probeNode(host, shell, sentinel);
        if ('fix' in node || !comparesGpus) return node;
        return { ...node, jobGpus: await queryJobGpus(node.name, node.facts, shell) };
      },
    );
    const failures = results.filter((result) => 'fix' in result);
    const examined = results.filter((result) => 'facts' in result);
    return [...failures, ...findProblems(examined, DSH_VERSION, directory ?? '')];
  } finally {
    if (sentinel !== undefined) removeTree(sentinel);
  }
}

/**
 * Returns the current directory if it is writable, or else the home directory. Returns undefined if
 * neither is writable.
 */
function findWritableDirectory(): string | undefined {
  return [process.cwd(), homedir()].find(isWritable);
}

/**
 * Creates a temporary subdirectory of `directory`. Any node that can see the subdirectory shares
 * the filesystem with the local node.
 */
function createSentinelDirectory(directory: string): string {
  const sentinel = `${directory}/.dsh-doctor-${randomBytes(8).toString('hex')}`;
  try {
    mkdirSync(sentinel, { mode: 0o700 });
    return sentinel;
  } catch (error) {
    const reason = (error as NodeJS.ErrnoException).code;
    const fix = 'choose a writable directory with --directory';
    throw exitError(`cannot write to ${directory} (${reason}): ${fix}`, dshctlStatuses.usage, {
      cause: error,
    });
  }
}

async function probeNode(
  host: Host,
  shell: RemoteShell,
  sentinelDirectory: string | undefined,
): Promise<ExaminedNode | Finding> {
  const request = buildProbeRequest(sentinelDirectory);
  const program = readFileSync(`${installationRoot()}/dist/doctor-probe.js`, 'utf8');
  const input = `globalThis.dshDoctorRequest = ${JSON.stringify(request)};\n${program}`;
  const dshexec = host.isLocal
    ? quoteForShell(`${installationRoot()}/bin/dshexec`)
    : request.dshexec;

  const sentMs = Date.now();
  const result = await runOnHost(host, shell, `exec ${dshexec} --probe`, input);
  const receivedMs = Date.now();

  const [, line = ''] = result.stdout.split(FACTS_PREFIX);
  const output = parseRemoteJson(line);
  if (output === undefined) return diagnoseSshFailure(host, shell, result);
  const parsed = validate(nodeFactsSchema, output);
  if (!parsed.ok) {
    const problem = `its dshd responded in an unknown format (${parsed.reason})`;
    const fix = `run ${suggestDshctl('up', shell.argv, host.name)}`;
    return { check: 'version', node: host.name, problem, fix };
  }
  const facts = parsed.value;
  const skewMs = estimateMinSkewMs(facts, sentMs, receivedMs);
  return { ...host, remoteShell: shell.argv, facts, skewMs };
}

function buildProbeRequest(sentinelDirectory: string | undefined): ProbeRequest {
  const { env } = process;
  return {
    dshexec: dshexecCommand(env),
    callerIds: `${process.getuid!()} ${process.getgid!()}`,
    directory: sentinelDirectory,
    rootDirectoryId: isVariableOn(env, 'DSH_NODE_SYSTEM') ? undefined : readRootDirectoryId(),
    isDegradedAccepted: isVariableOn(env, 'DSH_ALLOW_DEGRADED') || env['DSH_LOCALHOST'] === 'node',
  };
}

/**
 * Returns a lower bound on a node's clock skew. The probe read the node's clock at some time
 * between the request and the response. If the reading lies outside that interval on the local
 * clock, the skew is at least the distance from the reading to the interval.
 */
function estimateMinSkewMs(
  { clockMs, elapsedMs }: NodeFacts,
  sentMs: number,
  receivedMs: number,
): number {
  const earliestMs = sentMs + elapsedMs;
  if (clockMs < earliestMs) return clockMs - earliestMs;
  return Math.max(0, clockMs - receivedMs);
}

/** Formats each finding with its fix, followed by a summary line. */
export function formatFindings(findings: readonly Finding[], nodeCount: number): string {
  const totals = `${formatCount(nodeCount, 'node')}, ${formatCount(Object.keys(checks).length, 'check')}`;
  if (findings.length === 0) return `${totals}: no problems\n`;
  const lines = findings.map(
    ({ node, check, problem, fix }) => `${node}: ${problem} [${check}]\n    fix: ${fix}\n`,
  );
  return `${lines.join('')}${totals}: ${formatCount(findings.length, 'finding')}\n`;
}
