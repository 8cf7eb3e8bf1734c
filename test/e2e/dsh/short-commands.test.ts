/**
 * Tests where the runtime history makes commands run. With simulated loads, h1 has two free CPUs but
 * h2 is idle, so a command runs on h1 only because of its history.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { FAST_RTT_MS } from '../../../src/core/gossip/round-trips.ts';
import {
  connectDaemon,
  type DaemonLink,
  daemonSocketPaths,
} from '../../../src/system/control-client.ts';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLabWithoutSsh } from '../../../tools/lab/loopback.ts';
import { writeProcfs } from '../../../tools/lab/procfs.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';

const ATTEMPTS_MAX = 20;
const directory = mkdtempSync(`${tmpdir()}/dsh-history-`);
let lab: Lab;
let daemon: DaemonLink;

beforeAll(async () => {
  writeProcfs(`${directory}/h1`, { cpus: 4, runnable: 2 });
  writeProcfs(`${directory}/h2`, { cpus: 64 });
  lab = await startLabWithoutSsh({ hosts: 2, procfs: (host) => `${directory}/${host}` });
  const environment = lab.environment('h1');
  daemon = (await connectDaemon(daemonSocketPaths(environment), environment))!;
});
afterAll(async () => {
  daemon.close();
  await lab.close();
  rmSync(directory, { recursive: true });
});

/**
 * `cold COMMAND` keeps the history but has no agent yet, as after a reboot, so h2 is cold. `where`
 * prints its node, and then runs the commands in THEN.
 */
const functions = String.raw`
cold() {
  local agent=$(mktemp -u $PWD/agent-XXXX); ln $DSH_AGENT.history $agent.history
  echo $agent >last-agent; DSH_AGENT=$agent "$@"
}
echo 'case $(readlink /proc/$PPID/exe) in */dshexec*) echo h2 ;; *) echo h1 ;; esac
  eval "$THEN"' >where`;

/**
 * Runs a script on h1 with an empty history, and returns the words that it prints. On a busy host, h2
 * may reply late or seem distant, and dsh is then right to avoid it. Such a run does not count.
 */
async function run(script: string): Promise<string> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    await waitUntil('the link to be fast', isLinkFast);
    const { probesMissed } = await daemon.counters();
    const output = await runOnce(script);
    if ((await daemon.counters()).probesMissed === probesMissed && (await isLinkFast()))
      return output;
  }
  throw new Error('h2 was late in every run');
}

async function isLinkFast(): Promise<boolean> {
  return (await daemon.nodes()).every(({ rttMs = 0 }) => rttMs <= FAST_RTT_MS);
}

async function runOnce(script: string): Promise<string> {
  const own = mkdtempSync(`${directory}/test-`);
  const environment = { DSH_AGENT: `${own}/agent`, DSH_AGENT_IDLE: '2' };
  const argv = ['bash', '-c', `${functions}\n${script}\nexit 0`];
  const { stdout, stderr } = await lab.runFrom('h1', argv, { directory: own, environment });
  return `${stdout}${stderr}`.trim().replaceAll('\n', ' ');
}

test('a command is presumed long at first, and then avoids a cold node without an agent', async () => {
  const script = `dsh sh where secret; cold dsh sh where secret; [ -e $(<last-agent).log ] || echo no-agent
    grep -c secret $DSH_AGENT.history; cold dsh -v sh where secret`;
  expect(await run(script)).toMatch(
    /^h2 h1 no-agent 0 h1 dsh: the command should take \S+ locally, but \S+ on h2; running locally dsh: h1$/,
  );
});

test('on a fast link, a warm node is used as before', async () => {
  expect(await run('dsh sh where; dsh sh where; dsh sh where')).toBe('h2 h2 h2');
});

test('only a successful run with the same arguments and directory counts', async () => {
  const script = `dsh sh where 1; THEN=false dsh sh where 2; cp where ..
    cold dsh sh where 2; cold dsh sh where 1 ''; cd ..; cold dsh sh where 1`;
  expect(await run(script)).toBe('h2 h2 h2 h2 h2');
});

test('options and DSH_NO_HISTORY override the history', async () => {
  const script = `dsh sh where; for options in '-H h2' '-H h1,h2' '-x h1' '--cpus 4' --wait
    do cold dsh $options sh where; done; DSH_NO_HISTORY=1 cold dsh sh where`;
  expect(await run(script)).toBe('h2 h2 h2 h2 h2 h2 h2');
});

test('a burst of short commands spreads', async () => {
  const script = `dsh sh where >/dev/null
    export THEN='echo >>started; until [ $(wc -l <started) = 12 ]; do sleep .1; done'
    seq 12 | cold xargs -P 12 -I{} dsh sh where | sort -u`;
  // One reply in time is enough.
  expect(await runOnce(script)).toBe('h1 h2');
});

test.for([
  ['fails', "THEN='sleep 6; false' cold dsh sh where"],
  [
    'replaces dsh',
    "THEN='sleep 6' cold setsid -w dsh sh where; until ! cmp -s before $DSH_AGENT.history; do sleep .1; done",
  ],
] as const)('a command stops being short after a long run that %s', async ([, longRun]) => {
  const script = `dsh sh where; cp $DSH_AGENT.history before; ${longRun}; cold dsh sh where`;
  expect(await run(script)).toBe('h2 h1 h2');
});

test('a command that replaces dsh counts if it succeeds', { tags: ['pidfd-exit'] }, async () => {
  // As under an interactive shell, each command leads a process group. Its observer has its arguments.
  const script = `lead() { setsid -w dsh -H h1 sh where $PWD/$1; }
    THEN='read children </proc/$$/task/$$/children; echo "[$children]"' lead ok
    THEN=false lead failed; THEN='kill -PIPE $$' lead killed
    while grep -qs "$PWD/[ofk]" /proc/[0-9]*/cmdline; do sleep .1; done
    for name in ok failed killed; do cold dsh sh where $PWD/$name; done`;
  expect(await run(script)).toBe('h1 [] h1 h1 h1 h2 h2');
});

test('a damaged history or a file size limit does no harm', async () => {
  const script = `head -c 1000 /dev/urandom >$DSH_AGENT.history; dsh sh where
    (ulimit -f 1; dsh -H h1 sh where other; echo $?)`;
  expect(await run(script)).toBe('h2 h1 0');
});

test('a drained local node gets no short command', async () => {
  const script = `dsh sh where; dshctl drain >/dev/null; cold dsh sh where; dshctl resume >/dev/null`;
  expect(await run(script)).toBe('h2 h2');
});

// The remaining tests come last, because their load lingers.
const setRunnable = (host: string, count: number): string =>
  `echo '0 0 0 ${count + 1}/999 1' >new; mv new ${directory}/${host}/loadavg`;
const overloadLocalNode = `${setRunnable('h1', 600)}
  until dshctl status --json | grep -Eq '"load": ?[4-6][0-9]{2}'; do sleep .1; done`;

test('a short command leaves a busy node, but not one that was busy a moment ago', async () => {
  const script = `dsh sh where; ${overloadLocalNode}; cold dsh sh where
    ${setRunnable('h1', 2)}; cold dsh sh where; cold dsh -v sh where 2>/dev/null`;
  expect(await run(script)).toBe('h2 h2 h1 h1');
});

test('past load does not send a new command from an idle node to a cold one', async () => {
  const script = `${setRunnable('h2', 32)}
    until dshctl status | grep -Eq '^h2 +ok +[23][0-9]'; do sleep .1; done
    ${overloadLocalNode}; dsh sh where 1; ${setRunnable('h1', 0)}; cold dsh sh where 2`;
  expect(await run(script)).toBe('h2 h1');
});
