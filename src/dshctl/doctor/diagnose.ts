/** The whole examination: sends the probe to all nodes at once, and judges what it finds. */
import { randomBytes } from 'node:crypto';
import { accessSync, constants, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { validate } from '../../core/schema.ts';
import { dshexecCommand, quoteForShell } from '../../core/text/shell-command.ts';
import { connectDaemon } from '../../system/control-client.ts';
import { openTunnels } from '../../system/open-tunnels.ts';
import { exitStatuses, failure, type RemoteShell } from '../exit-status.ts';
import { forAll, type Host, parseAnswer, runOn } from '../remote-command.ts';
import { countText } from '../../core/text/quantity.ts';
import { ownRoot } from '../up/installation.ts';
import { checks, type Examined, type Finding, findProblems } from './checks.ts';
import {
  FACTS_MARK,
  type NodeFacts,
  nodeFactsSchema,
  type ProbeRequest,
  readRoot,
} from './facts.ts';
import { explainFailure } from './ssh-errors.ts';

/** The build defines this. */
declare const DSH_VERSION: string;

/**
 * Throws an Error of one line if the directory cannot be used.
 * @param directory that all nodes should be able to use; undefined: do not check it.
 */
export async function examine(
  hosts: readonly Host[],
  shell: RemoteShell,
  directory = findOwnDirectory(),
): Promise<readonly Finding[]> {
  const daemon = await connectDaemon();
  daemon?.close();
  const caller = { shell: shell.words, environment: process.env, isInsistent: true };
  if (daemon) await openTunnels(daemon.path, caller);
  const place = directory && makePlace(directory);
  try {
    const answers = await forAll('checking nodes', hosts, (host) => askHost(host, shell, place));
    const failures = answers.filter((answer) => 'fix' in answer);
    const examined = answers.filter((answer) => 'facts' in answer);
    return [...failures, ...findProblems(examined, DSH_VERSION, directory ?? '')];
  } finally {
    if (place !== undefined) rmSync(place, { recursive: true, force: true });
  }
}

/** The current directory, or the home directory if the user can write only there. */
function findOwnDirectory(): string | undefined {
  return [process.cwd(), homedir()].find((directory) => {
    try {
      accessSync(directory, constants.W_OK);
      return true;
    } catch {
      return false;
    }
  });
}

/** Makes a directory that exists only on nodes that share `directory`. */
function makePlace(directory: string): string {
  const place = `${directory}/.dsh-doctor-${randomBytes(8).toString('hex')}`;
  try {
    mkdirSync(place, { mode: 0o700 });
    return place;
  } catch (error) {
    const reason = (error as NodeJS.ErrnoException).code;
    const fix = 'name a directory of yours with --directory';
    throw failure(`cannot write in ${directory} (${reason}): ${fix}`, exitStatuses.misuse);
  }
}

async function askHost(
  host: Host,
  shell: RemoteShell,
  directory: string | undefined,
): Promise<Examined | Finding> {
  const request: ProbeRequest = {
    dshexec: dshexecCommand(process.env['DSH_EXEC']),
    directory,
    root: process.env['DSH_NODE_SYSTEM'] ? undefined : readRoot(),
  };
  const program = readFileSync(`${ownRoot()}/dist/doctor-probe.js`, 'utf8');
  const input = `globalThis.dshDoctorRequest = ${JSON.stringify(request)};\n${program}`;
  const dshexec = host.isHere ? quoteForShell(`${ownRoot()}/bin/dshexec`) : request.dshexec;
  const sentMs = Date.now();
  const result = await runOn(host, shell, `exec ${dshexec} --probe`, input);
  const answeredMs = Date.now();
  const [, line = ''] = result.stdout.split(FACTS_MARK);
  const output = parseAnswer(line);
  if (output === undefined) return explainFailure(host, result);
  const parsed = validate(nodeFactsSchema, output);
  if (!parsed.ok) {
    const what = `its dshd reports in an unknown format (${parsed.reason})`;
    return { check: 'version', node: host.name, what, fix: `run dshctl up ${host.name}` };
  }
  const facts = parsed.value;
  return { ...host, facts, skewMs: findSkew(facts, sentMs, answeredMs) };
}

/** The probe read its clock at some time between these two, so only a time outside them is an error. */
function findSkew({ clockMs, tookMs }: NodeFacts, sentMs: number, answeredMs: number): number {
  const earliestMs = sentMs + tookMs;
  if (clockMs < earliestMs) return clockMs - earliestMs;
  return Math.max(0, clockMs - answeredMs);
}

/** A line for each finding and its fix, and one for the sum. */
export function describeFindings(findings: readonly Finding[], nodes: number): string {
  const all = `${countText(nodes, 'node')}, ${countText(Object.keys(checks).length, 'check')}`;
  if (findings.length === 0) return `${all}: no problems\n`;
  const lines = findings.map(
    ({ node, check, what, fix }) => `${node}: ${what} [${check}]\n    fix: ${fix}\n`,
  );
  return `${lines.join('')}${all}: ${countText(findings.length, 'finding')}\n`;
}
