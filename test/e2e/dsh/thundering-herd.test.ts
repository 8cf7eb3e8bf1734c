/**
 * Tests placement under a thundering herd: all nodes invoke `dsh` at the same instant, before any
 * daemon knows the other daemons' choices.
 *
 * The lab's hosts share the real /proc, so each gets a simulated one, in which the test's commands
 * count as runnable processes.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLabWithoutSsh } from '../../../tools/lab/loopback.ts';
import { writeProcfs } from '../../../tools/lab/procfs.ts';
import { settleAll } from '../../../tools/lab/wait.ts';

const names = ['h1', 'h2', 'h3', 'h4', 'h5', 'h6', 'h7', 'h8'];
const CLIENTS = 64;

let directory: string;
let lab: Lab;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'dsh-herd-'));
});

afterEach(async () => {
  await lab.close();
  rmSync(directory, { recursive: true });
});

/**
 * Runs the herd with `busy(host)` other runnable processes on each host. Returns the number of
 * commands per host.
 */
async function runHerd(busy: (host: string) => number): Promise<Readonly<Record<string, number>>> {
  const procfs = (host: string): string => join(directory, host);
  const setLoad = (host: string, commands: number): void => {
    // The load average takes a minute to reflect the herd.
    const metrics = { cpus: 4, runnable: busy(host) + commands, loadavg: busy(host) };
    writeProcfs(procfs(host), metrics);
  };
  for (const name of names) setLoad(name, 0);
  lab = await startLabWithoutSsh({ hosts: names, procfs });
  // Start the agents first, so that the test measures concurrent placements rather than agent
  // startup.
  await Promise.all(names.map((name) => lab.runFrom(name, ['dsh', '-H', name, 'true'])));
  return startClients(setLoad);
}

test('64 simultaneous commands on 8 equal nodes give no node more than twice its share', async () => {
  const counts = await runHerd(() => 0);
  expect(Object.values(counts).reduce((sum, count) => sum + count, 0)).toBe(CLIENTS);
  expect(Math.max(...Object.values(counts))).toBeLessThanOrEqual((2 * CLIENTS) / names.length);
});

test('64 simultaneous commands give the only idle node no more than twice its share', async () => {
  const { h1 } = await runHerd((host) => (host === 'h1' ? 0 : 4));
  // The other seven nodes run four processes each, so the load is even when h1 has 11.5 commands.
  expect(h1).toBeLessThanOrEqual((2 * (CLIENTS + 7 * 4)) / 8);
});

/**
 * Starts all commands at once and returns the number per host after they have exited. Calls
 * `setLoad` with a host's new count after each placement.
 */
async function startClients(
  setLoad: (host: string, commands: number) => void,
): Promise<Readonly<Record<string, number>>> {
  const barrier = `${directory}/barrier`;
  const stopFile = `${directory}/stop`;
  execFileSync('mkfifo', [barrier]);
  const counts = Object.fromEntries(names.map((name) => [name, 0]));
  const ready = createLatch(CLIENTS);
  const placed = createLatch(CLIENTS);

  async function watchClient(name: string): Promise<void> {
    const errors: string[] = [];
    const { lines, exited } = startClient(name, barrier, stopFile);
    for await (const line of lines) {
      const host = /^dsh: (\S+)$/.exec(line)?.[1];
      if (line === READY) {
        ready.countDown();
      } else if (host === undefined) {
        if (!line.includes(': waited for ')) errors.push(line);
      } else {
        // If the daemon is too busy to respond, dsh prints no node name and runs the command
        // locally.
        const node = host in counts ? host : name;
        counts[node]! += 1;
        setLoad(node, counts[node]!);
        placed.countDown();
      }
    }
    const status = await exited;
    if (status === 0) return;
    // Count a failed command as placed, or the others would wait for it forever.
    placed.countDown();
    throw new Error(`dsh on ${name}: status ${status}: ${errors.join('; ')}`);
  }

  const clients = Array.from({ length: CLIENTS }, (_, index) =>
    watchClient(names[index % names.length]!),
  );
  await ready.done;
  // Opening the FIFO for writing releases all blocked readers, and no later reader blocks while it
  // stays open.
  const opened = openSync(barrier, 'r+');
  await placed.done;
  writeFileSync(stopFile, '');
  await settleAll(clients);
  closeSync(opened);
  return counts;
}

const READY = 'ready';

interface Client {
  /** The lines of stderr: READY, then the node name as `dsh -v` prints it. */
  readonly lines: AsyncIterable<string>;
  readonly exited: Promise<number | null>;
}

/** Starts a client that blocks on the FIFO `barrier`. Its command runs until `stopFile` exists. */
function startClient(name: string, barrier: string, stopFile: string): Client {
  const script = 'until [ -e "$0" ]; do sleep 0.1; done';
  const start = `echo ${READY} >&2; : <"$1"; exec dsh -v sh -c "$2" "$3"`;
  const [program, ...args] = lab
    .host(name)
    .wrapCommand(['sh', '-c', start, 'sh', barrier, script, stopFile]);
  const env = lab.environment(name);
  const child = spawn(program!, args, { env, stdio: ['ignore', 'ignore', 'pipe'] });
  const exited = once(child, 'exit').then(([status]) => status as number | null);
  return { lines: createInterface({ input: child.stderr }), exited };
}

/** Creates a countdown latch: `done` resolves when `countDown` has been called `count` times. */
function createLatch(count: number): { countDown(): void; readonly done: Promise<void> } {
  let remaining = count;
  let release: () => void;
  const done = new Promise<void>((resolve) => {
    release = resolve;
  });
  return {
    done,
    countDown() {
      remaining -= 1;
      if (remaining === 0) release();
    },
  };
}
