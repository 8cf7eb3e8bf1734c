/** Tests gossip and placement over IPv6, including a node with two addresses. */
import { type ChildProcess, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { type NetnsLab, startNetnsLab } from '../../../tools/lab/netns.ts';
import { builtDaemonPath } from '../../../tools/lab/project-paths.ts';
import { clusterKeyPath } from '../../../tools/lab/configuration.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { defaultConstraints } from '../../../src/core/wire/constraints.ts';
import { sendControlRequest } from '../../fixtures/control-socket.ts';

const names = ['h1', 'h2', 'h3'];
const addresses = { h1: 'fd77::11', h2: 'fd77::12', h3: 'fd77::13' } as const;
/** The second address of h2, which it uses as its source address. */
const SECOND_ADDRESS = 'fd77::22';

let lab: NetnsLab;
let daemons: ChildProcess[];

async function ip(host: string, ...args: string[]): Promise<void> {
  const { status, stderr } = await runCommand(lab.host(host).wrapCommand(['ip', '-6', ...args]));
  if (status !== 0) throw new Error(`ip ${args.join(' ')}: ${stderr}`);
}

async function startDaemons(extra: readonly string[] = []): Promise<void> {
  for (const name of names) {
    const { directory, socket } = lab.host(name);
    const nodeArgs = ['--file', `${lab.directory}/cluster6`, '--name', name, '--socket', socket];
    const files = ['--key', clusterKeyPath(lab.directory), '--log', `${directory}/dshd6.log`];
    const argv = [process.execPath, builtDaemonPath(), ...nodeArgs, ...files, ...extra];
    const [program, ...rest] = lab.host(name).wrapCommand(argv);
    daemons.push(spawn(program!, rest, { stdio: 'ignore', env: lab.environment(name) }));
  }
  for (const name of names) await waitUntil(`${name} to know all nodes`, () => knowsAll(name));
}

async function knowsAll(name: string): Promise<boolean> {
  const reply = await sendControlRequest(lab.host(name).socket, { op: 'nodes', id: 1 }).catch(
    () => {},
  );
  return reply?.op === 'nodes' && reply.nodes.filter(({ state }) => state === 'ok').length === 3;
}

async function countersOf(name: string): Promise<Record<string, unknown>> {
  const reply = await sendControlRequest(lab.host(name).socket, { op: 'counters', id: 1 });
  if (reply.op !== 'counters') throw new Error(reply.op);
  return { ...reply.counters };
}

describe('daemons on IPv6', { tags: ['root', 'namespaces', 'openssh-server', 'iproute2'] }, () => {
  beforeEach(async () => {
    daemons = [];
    lab = await startNetnsLab({ hosts: 3, daemons: false });
    for (const name of names) {
      await ip(
        name,
        'address',
        'add',
        `${addresses[name as keyof typeof addresses]}/64`,
        'dev',
        'eth0',
        'nodad',
      );
    }
    await ip('h2', 'address', 'add', `${SECOND_ADDRESS}/64`, 'dev', 'eth0', 'nodad');
    await ip(
      'h2',
      'route',
      'replace',
      'fd77::/64',
      'dev',
      'eth0',
      'src',
      SECOND_ADDRESS,
      'metric',
      '1',
    );
    const lines = [`h1 address=${addresses.h1}`, `h2 address=${addresses.h2},${SECOND_ADDRESS}`];
    writeFileSync(
      `${lab.directory}/cluster6`,
      `${[...lines, `h3 address=${addresses.h3}`].join('\n')}\n`,
    );
  });

  afterEach(async () => {
    for (const daemon of daemons) daemon.kill('SIGTERM');
    await lab.close();
  });

  test('discover each other and place jobs, including on a node that sends from its second address', async () => {
    await startDaemons();
    for (const name of names) {
      const { packetsReceived, packetsRefused } = await countersOf(name);
      expect(packetsReceived).toBeGreaterThan(0);
      expect(packetsRefused).toBe(0);
    }
    const constraints = { ...defaultConstraints, only: ['h2'] };
    const placed = await sendControlRequest(lab.host('h1').socket, {
      op: 'place',
      id: 1,
      constraints,
    });
    expect(placed).toMatchObject({ op: 'placed', node: 'h2' });
  });
});
