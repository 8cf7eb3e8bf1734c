/**
 * Tests packet authentication with real daemons: forged packets are rejected and counted and never
 * get a response. Also tests key management and the admin socket.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { PACKET_HEADER_BYTES } from '../../../src/core/wire/packet.ts';
import { runCommand } from '../../../tools/lab/run-command.ts';
import {
  reserveLoopbackNetwork,
  type Network,
  ports,
  readPort,
} from '../../../tools/lab/network.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import type { RefusalKind } from '../../../src/core/wire/packet.ts';
import { sendControlRequest } from '../../fixtures/control-socket.ts';
import { openRawPeer, type RawPeer } from '../../fixtures/raw-peer.ts';

const program = join(projectDirectory, 'dist/dshd.js');
const secret = randomBytes(32);
let directory: string;
let network: Network;
let daemons: ChildProcess[];

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'dshd-'));
  network = await reserveLoopbackNetwork(4);
  daemons = [];
  const names = ['h1', 'h2', 'h3'];
  const lines = names.map((name, index) => `${name} address=${network.address(index + 1)}\n`);
  writeFileSync(join(directory, 'cluster'), lines.join(''));
  writeKeys([{ id: 1, secret }]);
});

afterEach(async () => {
  const running = daemons.filter(({ exitCode }) => exitCode === null);
  const exits = running.map((daemon) => once(daemon, 'exit'));
  for (const daemon of running) daemon.kill('SIGTERM');
  await Promise.all(exits);
  await network.release();
  rmSync(directory, { recursive: true });
});

function writeKeys(keys: readonly { readonly id: number; readonly secret: Uint8Array }[]): void {
  const text = keys.map(({ id, secret: bytes }) => `${id} ${Buffer.from(bytes).toString('hex')}\n`);
  writeFileSync(join(directory, 'key'), text.join(''), { mode: 0o600 });
}

function socketOf(number: number): string {
  return join(directory, `h${number}.sock`);
}

async function start(number: number, extra: readonly string[] = []): Promise<ChildProcess> {
  const address = network.address(number);
  const nodeArgs = ['-f', join(directory, 'cluster'), '--name', `h${number}`, '--listen', address];
  const files = ['--socket', socketOf(number), '--key', join(directory, 'key')];
  const log = ['--log', join(directory, `h${number}.log`)];
  const args = [program, ...nodeArgs, ...files, ...log, ...extra];
  const daemon = spawn(process.execPath, args, { stdio: 'ignore' });
  daemons.push(daemon);
  await waitUntil(
    `h${number} to respond`,
    async () => (await readPort(address, ports.status)) !== '',
  );
  return daemon;
}

async function refusedBy(number: number): Promise<Record<RefusalKind, number>> {
  const reply = await sendControlRequest(socketOf(number), { op: 'counters', id: 1 });
  if (reply.op !== 'counters') throw new Error(`h${number} responded with ${reply.op}`);
  return reply.counters.refused;
}

describe('an invalid packet', () => {
  let peer: RawPeer;
  let target: string;

  beforeEach(async () => {
    await start(1);
    target = network.address(1);
    peer = await openRawPeer('h2', network.address(2), secret);
    await peer.probe(target, 'h1');
  });

  afterEach(() => peer.close());

  const probe = { type: 'probe', nonce: 7 } as const;
  const hour = 3_600_000;
  const packets: [what: string, kind: RefusalKind, make: () => Uint8Array][] = [
    ['modified in transit', 'forged', () => flip(peer.seal(probe))],
    [
      'authenticated with another key',
      'forged',
      () => peer.seal(probe, { secret: randomBytes(32) }),
    ],
    ['from another cluster', 'forged', () => peer.seal(probe, { clusterName: 'other' })],
    ['addressed to another node', 'forged', () => peer.seal(probe, { receiver: 'h3' })],
    ['with an unknown key ID', 'unknown-key', () => peer.seal(probe, { keyId: 9 })],
    ['truncated in its header', 'truncated', () => peer.seal(probe).subarray(0, 30)],
    [
      'truncated in its body',
      'forged',
      () => peer.seal(probe).subarray(0, PACKET_HEADER_BYTES + 1),
    ],
    ['that is too long', 'oversized', () => new Uint8Array(1401).fill(0x64)],
    ['of another protocol', 'foreign', () => new Uint8Array(100)],
    ['of another protocol version', 'version', () => peer.seal(probe).with(2, 99)],
    ['from an earlier epoch', 'stale-epoch', () => peer.seal(probe, { epoch: Date.now() - hour })],
    ['from a future epoch', 'unproven-epoch', () => peer.seal(probe, { epoch: Date.now() + hour })],
    ['that is authentic but has the wrong source address', 'wrong-source', () => peer.seal(probe)],
  ];
  test.each(packets)('%s is rejected as %s and gets no response', async (_what, kind, make) => {
    const before = await refusedBy(1);
    const isForeign = kind === 'wrong-source';
    const sender = isForeign ? await openRawPeer('h2', network.address(4), secret) : peer;
    try {
      await sender.send(make(), target);
      // Once a later packet from the same sender gets a response, the daemon has processed this one
      // too.
      await sender.send(peer.seal({ type: 'probe', nonce: 8 }, { counter: 1e6 }), target);
      if (isForeign) {
        await waitUntil(
          'both packets to be counted',
          async () => (await refusedBy(1))[kind] > before[kind] + 1,
        );
      } else {
        await peer.probe(target, 'h1');
      }
      const nonces = [...peer.received, ...sender.received].flatMap(({ body }) =>
        body.type === 'reply' ? [body.nonce] : [],
      );
      expect(nonces).not.toContain(7);
      expect(nonces.includes(8)).toBe(!isForeign);
      expect((await refusedBy(1))[kind]).toBe(before[kind] + (isForeign ? 2 : 1));
    } finally {
      if (isForeign) await sender.close();
    }
  });

  test('that replays a reservation is rejected and reserves only once', async () => {
    const reserve = { type: 'reserve', nonce: 5, job: 3, count: 1, kind: 'job' } as const;
    const sent = peer.seal({ ...reserve, cpus: 1, memoryBytes: 0 });
    for (let time = 0; time < 3; time += 1) await peer.send(sent, target);
    await peer.probe(target, 'h1');
    expect((await refusedBy(1)).replayed).toBe(2);
    const replies = peer.received.filter(({ body }) => body.type === 'reply' && body.nonce === 5);
    expect(replies).toHaveLength(1);
    const nodes = await sendControlRequest(socketOf(1), { op: 'nodes', id: 1 });
    expect(nodes.op === 'nodes' && nodes.nodes.find(({ self }) => self)?.jobs).toBe(1);
  });
});

function flip(bytes: Uint8Array): Uint8Array {
  return bytes.with(bytes.length - 1, bytes.at(-1)! ^ 1);
}

describe('the cluster key', () => {
  test('can be rotated while the daemons run, without losing a packet', async () => {
    const running = [await start(1), await start(2), await start(3)];
    const knows = async (number: number): Promise<boolean> =>
      (await readPort(network.address(number), ports.status)).trimEnd().split('\n').length === 3;
    for (const number of [1, 2, 3]) await waitUntil('all to be known', () => knows(number));
    const lostAtStart = await countLostPackets();
    const other = { id: 2, secret: randomBytes(32) };
    const files = [[{ id: 1, secret }, other], [other, { id: 1, secret }], [other]];
    for (const [round, keys] of files.entries()) {
      writeKeys(keys);
      for (const [index, daemon] of running.entries()) {
        daemon.kill('SIGHUP');
        const log = join(directory, `h${index + 1}.log`);
        await waitUntil(
          'the keys to be reloaded',
          () =>
            (readFileSync(log, 'utf8').match(/reloaded the cluster file and keys/g) ?? [])
              .length ===
            round + 1,
        );
        // Let a full gossip round pass before the next daemon reloads.
        await waitForTicks(1 + ((index + 1) % 3));
      }
    }
    for (const number of [1, 2, 3]) {
      const refused = await refusedBy(number);
      expect(Object.values(refused).every((count) => count === 0)).toBe(true);
    }
    expect(await countLostPackets()).toBe(lostAtStart);
  });

  /** Returns the number of packets, across all daemons, that were sent but never received. */
  async function countLostPackets(): Promise<number> {
    let last = { sent: -1, received: -1 };
    for (;;) {
      const now = await totals();
      // Two equal readings mean that no packet was in flight between them.
      if (now.sent === last.sent && now.received === last.received) return now.sent - now.received;
      last = now;
    }
  }

  async function totals(): Promise<{ sent: number; received: number }> {
    const sum = { sent: 0, received: 0 };
    for (const number of [1, 2, 3]) {
      const reply = await sendControlRequest(socketOf(number), { op: 'counters', id: 1 });
      if (reply.op !== 'counters') throw new Error(reply.op);
      sum.sent += reply.counters.packetsSent;
      sum.received += reply.counters.packetsReceived;
    }
    return sum;
  }

  /** Waits until a daemon has received two more ticks' worth of packets from both peers. */
  async function waitForTicks(number: number): Promise<void> {
    const received = async (): Promise<number> => {
      const reply = await sendControlRequest(socketOf(number), { op: 'counters', id: 1 });
      return reply.op === 'counters' ? reply.counters.packetsReceived : 0;
    };
    const before = await received();
    await waitUntil('more ticks', async () => (await received()) >= before + 4);
  }

  test('is created by dshd keygen with mode 0600, which never overwrites a key', async () => {
    const file = join(directory, 'new');
    const created = await runCommand([process.execPath, program, 'keygen', file]);
    expect(created).toMatchObject({ status: 0, stdout: '', stderr: '' });
    expect(readFileSync(file, 'utf8')).toMatch(/^\d{1,3} [0-9a-f]{64}\n$/);
    expect(statSync(file).mode & 0o777).toBe(0o600);
    const again = await runCommand([process.execPath, program, 'keygen', file]);
    expect(again.status).toBe(1);
    expect(again.stderr).toMatch(
      /^dshd: cannot create key file .*: file already exists: to add a second key, dshd keygen >> .*\n$/,
    );
    // A file size limit of 0 simulates a full filesystem.
    const script = `ulimit -f 0; '${process.execPath}' '${program}' keygen '${file}.full'`;
    expect(await runCommand(['sh', '-c', script])).toMatchObject({ status: 1, stdout: '' });
    expect(existsSync(`${file}.full`)).toBe(false);
    const misused = await runCommand([process.execPath, program, 'keygen', 'a', 'b']);
    expect(misused).toMatchObject({ status: 2, stdout: '' });
    const printed = await runCommand([process.execPath, program, 'keygen']);
    expect(printed.stdout).toMatch(/^\d{1,3} [0-9a-f]{64}\n$/);
  });
});

describe('the admin socket', () => {
  test('accepts drain and undrain requests, which the public socket rejects', async () => {
    await start(1);
    const refusal = await sendControlRequest(socketOf(1), { op: 'drain', id: 1 });
    expect(refusal).toMatchObject({ op: 'error', id: 1 });
    const admin = `${socketOf(1)}.admin`;
    expect(statSync(admin).mode & 0o777).toBe(0o600);
    expect(await sendControlRequest(admin, { op: 'drain', id: 1 })).toEqual({ op: 'done', id: 1 });
    expect(await readPort(network.address(1), ports.status)).toMatch(/^h1 draining /);
    expect(await sendControlRequest(admin, { op: 'undrain', id: 1 })).toEqual({
      op: 'done',
      id: 1,
    });
    expect(await readPort(network.address(1), ports.status)).not.toMatch(/draining/);
  });
});
