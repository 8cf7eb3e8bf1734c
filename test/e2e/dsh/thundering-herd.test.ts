/**
 * A herd: many `dsh` calls that start at one instant from all hosts, when no daemon knows the choices of the
 * others yet.
 *
 * The hosts share the machine's /proc, so each gets a simulated one. There the herd's commands count as
 * running processes, as if they computed.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startEmbeddedLab } from '../../../tools/lab/loopback.ts';
import { writeProcfs } from '../../../tools/lab/procfs.ts';
import { settleAll } from '../../../tools/lab/wait.ts';

const names = ['h1', 'h2', 'h3', 'h4', 'h5', 'h6', 'h7', 'h8'];
const CALLS = 64;

let directory: string;
let lab: Lab;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'dsh-herd-'));
});

afterEach(async () => {
  await lab.close();
  rmSync(directory, { recursive: true });
});

/** How many of the calls run on each host while `busy` other processes run there. */
async function herd(busy: (host: string) => number): Promise<Readonly<Record<string, number>>> {
  const procfs = (host: string): string => join(directory, host);
  const show = (host: string, commands: number): void => {
    // The load average does not show the herd yet: that takes a minute.
    const figures = { cpus: 4, runnable: busy(host) + commands, loadavg: busy(host) };
    writeProcfs(procfs(host), figures);
  };
  for (const name of names) show(name, 0);
  lab = await startEmbeddedLab({ hosts: names, procfs });
  // An agent for each, so that the calls and not the agents' starts are what comes together.
  await Promise.all(names.map((name) => lab.runFrom(name, ['dsh', '-H', name, 'true'])));
  return startCalls(show);
}

test('64 calls from 8 equal nodes: none has more than twice its share', async () => {
  const counts = await herd(() => 0);
  expect(Object.values(counts).reduce((sum, count) => sum + count, 0)).toBe(CALLS);
  expect(Math.max(...Object.values(counts))).toBeLessThanOrEqual((2 * CALLS) / names.length);
});

test('64 calls while one node is free: it has no more than twice its share', async () => {
  const { h1 } = await herd((host) => (host === 'h1' ? 0 : 4));
  // Beside seven with four processes each, it is level with them when it has eleven and a half.
  expect(h1).toBeLessThanOrEqual((2 * (CALLS + 7 * 4)) / 8);
});

/** Returns after all commands have ended. `show` is told how many a host has, whenever it gets one. */
async function startCalls(
  show: (host: string, commands: number) => void,
): Promise<Readonly<Record<string, number>>> {
  const gate = `${directory}/gate`;
  const end = `${directory}/end`;
  execFileSync('mkfifo', [gate]);
  const counts = Object.fromEntries(names.map((name) => [name, 0]));
  const ready = counter(CALLS);
  const placed = counter(CALLS);

  async function follow(name: string): Promise<void> {
    const errors: string[] = [];
    const { lines, ended } = startCall(name, gate, end);
    for await (const line of lines) {
      const host = /^dsh: (\S+)$/.exec(line)?.[1];
      if (line === READY) ready.add();
      else if (host === undefined) errors.push(line);
      else {
        // If the daemon is too busy to answer, dsh prints no node name and runs the command locally.
        const node = host in counts ? host : name;
        counts[node]! += 1;
        show(node, counts[node]!);
        placed.add();
      }
    }
    const status = await ended;
    if (status === 0) return;
    // Count a failed call as placed, or the others would wait for it forever.
    placed.add();
    throw new Error(`dsh on ${name}: status ${status}: ${errors.join('; ')}`);
  }

  const calls = Array.from({ length: CALLS }, (_, index) => follow(names[index % names.length]!));
  await ready.full;
  // Opening the fifo for writing releases all calls that wait to read. While it is open, none waits.
  const opened = openSync(gate, 'r+');
  await placed.full;
  writeFileSync(end, '');
  await settleAll(calls);
  closeSync(opened);
  return counts;
}

const READY = 'ready';

interface Call {
  /** Its stderr: READY, then the node's name as `dsh -v` prints it. */
  readonly lines: AsyncIterable<string>;
  readonly ended: Promise<number | null>;
}

/** A call that waits at the gate; its command runs until the file `end` exists. */
function startCall(name: string, gate: string, end: string): Call {
  const stay = 'until [ -e "$0" ]; do sleep 0.1; done';
  const start = `echo ${READY} >&2; : <"$1"; exec dsh -v sh -c "$2" "$3"`;
  const [program, ...words] = lab.host(name).words(['sh', '-c', start, 'sh', gate, stay, end]);
  const env = lab.environment(name);
  const child = spawn(program!, words, { env, stdio: ['ignore', 'ignore', 'pipe'] });
  const ended = once(child, 'exit').then(([status]) => status as number | null);
  return { lines: createInterface({ input: child.stderr }), ended };
}

/** `full` resolves when `add` has been called `count` times. */
function counter(count: number): { add(): void; readonly full: Promise<void> } {
  let left = count;
  let settle: () => void;
  const full = new Promise<void>((resolve) => {
    settle = resolve;
  });
  return {
    full,
    add() {
      left -= 1;
      if (left === 0) settle();
    },
  };
}
