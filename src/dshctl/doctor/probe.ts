/**
 * The doctor's probe: a separate program in one file, which ssh sends to `dshexec --probe` on a node. So it
 * works even if dsh is of another version there. It changes nothing, except that it writes one file in the
 * directory to test.
 */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { hostname } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import type { About } from '../../core/wire/control-report.ts';
import type { ControlReply, NodeView } from '../../core/wire/control.ts';
import { daemonSocketPath, isTrustedSocket } from '../../system/control-client.ts';
import { readUser } from '../../system/user.ts';
import {
  type DaemonFacts,
  FACTS_MARK,
  type NodeFacts,
  type ProbeRequest,
  readRoot,
} from './facts.ts';

const ANSWER_MS = 10_000;
const HEARD_MS = 4500;
const LOOK_AGAIN_MS = 250;
const TOOL_MS = 15_000;

async function probe({ dshexec, directory, root }: ProbeRequest): Promise<NodeFacts> {
  const daemon = await askDaemon();
  const version = runTool(['sh', '-c', `${dshexec} --version`]);
  const directoryError = directory === undefined ? '' : writeIn(directory);
  const hasSystem = root === undefined || root === readRoot() || isEqualByName();
  return {
    uid: process.getuid!(),
    user: readUser().name,
    dshVersion: /^dshexec (\S+)$/m.exec(version.stdout)?.[1] ?? null,
    daemon,
    directoryError,
    filesRefusal: hasSystem && directoryError !== 'ENOENT' ? '' : tryFiles(dshexec),
    clockMs: Date.now(),
    tookMs: performance.now(),
  };
}

async function askDaemon(): Promise<DaemonFacts> {
  const sockets = daemonSocketPath(process.env);
  for (const path of sockets.filter((each) => isTrustedSocket(each, process.env))) {
    const answers = await ask(path, ['about', 'nodes']);
    if (answers === undefined) continue;
    const about = answers.find((reply) => reply.op === 'about')?.about;
    const nodes = await waitForSilent(path, nodesIn(answers));
    const state = answers.length > 0 ? 'answers' : 'mute';
    return { state, sockets: [path], ...(about && { about }), ...(nodes && { nodes }) };
  }
  return { state: 'absent', sockets };
}

/** A daemon that was started just now has three ticks to be heard. */
async function waitForSilent(path: string, first: Nodes): Promise<Nodes> {
  let nodes = first;
  const end = performance.now() + HEARD_MS;
  while (
    performance.now() < end &&
    nodes?.some(({ state }) => state === 'silent' || state === 'unknown')
  ) {
    await delay(LOOK_AGAIN_MS);
    nodes = nodesIn((await ask(path, ['nodes'])) ?? []) ?? nodes;
  }
  return nodes;
}

type Nodes = readonly NodeView[] | undefined;

function nodesIn(answers: readonly Answer[]): Nodes {
  return answers.find((reply) => reply.op === 'nodes')?.nodes;
}

interface Answer {
  readonly op: ControlReply['op'];
  readonly about?: About;
  readonly nodes?: readonly NodeView[];
}

/**
 * Answers to requests without parameters; undefined if no daemon listens. The daemon may be of another
 * version, so this does not use the client of this one.
 */
function ask(path: string, ops: readonly string[]): Promise<readonly Answer[] | undefined> {
  return new Promise((resolve) => {
    let text = '';
    const socket = connect(path);
    const end = (): void => {
      socket.destroy();
      const lines = text.split('\n').slice(0, -1);
      resolve(lines.map((line) => JSON.parse(line) as Answer));
    };
    socket.on('connect', () => {
      socket.end(ops.map((op, id) => `${JSON.stringify({ op, id })}\n`).join(''));
    });
    socket.setTimeout(ANSWER_MS, end);
    socket.on('data', (piece) => (text += piece.toString()));
    socket.on('end', end);
    socket.on('error', () => resolve(undefined));
  });
}

function runTool([file, ...rest]: readonly string[]): {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
} {
  // Without input, `dshexec --files` ends when it has made a view.
  const { status, stdout, stderr } = spawnSync(file!, rest, {
    encoding: 'utf8',
    input: '',
    timeout: TOOL_MS,
  });
  return { status, stdout: stdout ?? '', stderr: stderr ?? '' };
}

/** Its administrator says that all nodes have the same software. */
function isEqualByName(): boolean {
  return runTool(['grep', '-qx', '/', '/etc/dsh/directories']).status === 0;
}

/** Why it cannot show the caller's files; '' if it can. */
function tryFiles(dshexec: string): string {
  const { status, stderr } = runTool(['sh', '-c', `${dshexec} --files`]);
  if (status === 0) return '';
  const reason = stderr.trim().split('\n').at(-1)!.replace('dsh-files: ', '');
  return reason || `dshexec --files: status ${status}`;
}

function writeIn(directory: string): string {
  try {
    writeFileSync(`${directory}/${hostname()}-${process.pid}`, '');
    return '';
  } catch (error) {
    return (error as NodeJS.ErrnoException).code!;
  }
}

/** The doctor puts this variable before the program text. */
declare const dshDoctorRequest: ProbeRequest;
process.stdout.write(`${FACTS_MARK}${JSON.stringify(await probe(dshDoctorRequest))}\n`);
