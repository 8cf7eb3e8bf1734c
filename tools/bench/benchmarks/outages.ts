/** The `outages` benchmark: how fast dsh responds after a cut, during one, and on a full link. */
import { setTimeout as sleep } from 'node:timers/promises';
import { waitUntil } from '../../lab/wait.ts';
import type { BenchContext } from '../context.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import { startLabWithSeparateRoots } from '../separate-roots.ts';
import { median, percentile, singleSample } from '../statistics.ts';
import { startUserSession, type UserSession } from '../user-session.ts';
import { startWaiter, type Termination, type Waiter } from '../waiter.ts';

type Measurement = () => Promise<readonly ResultRow[]>;

const NODES = ['h2', 'h3', 'h4'];
const LINK_KILOBITS_PER_SECOND = 1000;

/** Remote scripts that saturate the link for minutes. The first one gets `big` as its input. */
const transfers = {
  stdin: 'cat >/dev/null',
  stdout: 'cat /dev/urandom',
  'file writes': 'head -c 100M /dev/urandom >copy',
  'file reads': 'md5sum big',
};
type Transfer = keyof typeof transfers;

/** Runs the parts that docs/benchmarks.md describes. A part that fails is logged and omitted. */
export async function benchOutages(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('outages', ['root', 'debian-root', 'nftables'])) return [];
  const lab = await startLabWithSeparateRoots(context, { hosts: 1 + NODES.length });
  const session = await startUserSession(lab);
  const rounds = context.fullOrQuick(5, 1);
  const names = Object.keys(transfers) as Transfer[];
  const cuts = context.isQuick ? [8] : [8, 45, 120];
  const parts: Record<string, Measurement[]> = {
    resume: cuts.map((seconds) => () => measureResumption(session, seconds)),
    interrupt: [() => measureInterrupt(session)],
    signals: names.map((name) => () => measureSignals(session, name, rounds)),
    compile: names.map((name) => () => measureCompile(session, name, rounds)),
  };

  const rows: ResultRow[] = [];
  for (const [part, measurements] of Object.entries(parts)) {
    if (context.only !== undefined && context.only !== part) continue;
    for (const [index, measure] of measurements.entries()) {
      context.log(`${part}, ${index + 1} of ${measurements.length}`);
      await session.run('head -c 100M /dev/urandom >big');
      rows.push(...((await measure().catch((error) => context.log(`failed: ${error}`))) ?? []));
      await session.reset();
    }
  }
  return rows;
}

/** The nodes' cuts differ by a second each, so that they end at different phases of the retries. */
async function measureResumption(session: UserSession, seconds: number): Promise<ResultRow[]> {
  const clock = `bash -c 'while :; do echo $EPOCHREALTIME >>$0; sleep 0.05; done'`;
  for (const node of NODES) {
    void session.run(`dsh -H ${node} ${clock} ${node}`);
    await session.run(`dsh --detach -H ${node} ${clock} ${node}.detached`);
    await Promise.all([node, `${node}.detached`].map((file) => session.waitForFile(file)));
  }
  const samples = await Promise.all(
    NODES.map(async (node, index) => {
      await session.lab.host(node).cut();
      await sleep(1000 * (seconds + index));
      await session.lab.host(node).mend();
      return Promise.all([node, `${node}.detached`].map((file) => timeNextWrite(session, file)));
    }),
  );
  const [foreground, detached] = [0, 1].map((kind) =>
    percentile(
      samples.map((pair) => pair[kind]!),
      100,
    ),
  );
  const name = `resuming after a cut of ${seconds} s`;
  return [makeRow(['outages', name], foreground!, 'ms', { detached })];
}

/** Returns the time until a file ends with a timestamp that lies after this call. */
async function timeNextWrite(session: UserSession, file: string): Promise<number> {
  const startMs = Date.now();
  const readLastMs = (): number => 1000 * Number(session.readFile(file).trim().split('\n').at(-1));
  await waitUntil(`a write to ${file}`, () => readLastMs() > startMs);
  return Date.now() - startMs;
}

async function measureInterrupt(session: UserSession): Promise<ResultRow[]> {
  const early = await startWaiter(session, 'early');
  const late = await startWaiter(session, 'late');
  await session.lab.host('h2').cut();
  const earlyMs = early.timeInterrupt();
  await sleep(6000);
  const lateMs = await late.timeInterrupt();
  return [
    makeRow(['outages', 'Ctrl-C just after a cut'], singleSample(await earlyMs), 'ms'),
    makeRow(['outages', 'Ctrl-C 6 s after a cut'], singleSample(lateMs), 'ms'),
  ];
}

async function measureSignals(
  session: UserSession,
  transfer: Transfer,
  rounds: number,
): Promise<ResultRow[]> {
  const neighbors = [];
  for (let round = 0; round < rounds; round++) {
    neighbors.push(await startWaiter(session, `neighbor${round}`));
  }
  const detached = await startWaiter(session, 'detached', { isDetached: true });
  const transferring = await saturateLink(session, transfer);
  const samples: Termination[] = [];
  // Right after a signal has passed, the queues are unusually short.
  const terminate = (command: Waiter): Promise<Termination> =>
    sleep(1000 + 1000 * Math.random()).then(command.timeTermination);
  for (const neighbor of neighbors) samples.push(await terminate(neighbor));
  const others = {
    detached: await terminate(detached),
    'the transferring command': await terminate(transferring),
  };
  return (['handler', 'exit'] as const).map((event) =>
    makeRow(
      ['outages', `SIGTERM to ${event}, beside ${transfer}`],
      median(samples.map((sample) => sample[event])),
      'ms',
      Object.fromEntries(
        Object.entries(others).map(([name, sample]) => [name, singleSample(sample[event])]),
      ),
    ),
  );
}

async function measureCompile(
  session: UserSession,
  transfer: Transfer,
  rounds: number,
): Promise<ResultRow[]> {
  async function timeCompiles(): Promise<number[]> {
    const script = `TIMEFORMAT=%R; for i in $(seq ${rounds}); do
      time timeout -k 1 100 dsh -H h2 gcc -c hello.c || exit; done`;
    const { status, stderr } = await session.run(script);
    if (status !== 0) throw new Error(`a compile ended with status ${status}: ${stderr}`);
    return stderr
      .trim()
      .split('\n')
      .map((seconds) => 1000 * Number(seconds));
  }
  await session.run(`echo '#include <stdio.h>\nint main(void) { puts("hello"); }' >hello.c
    for i in 1 2 3; do dsh -H h2 gcc -c hello.c; done`);
  await session.lab.host('h2').limitBandwidth(LINK_KILOBITS_PER_SECOND);
  const alone = median(await timeCompiles());
  await saturateLink(session, transfer);
  const name = `warm compile beside ${transfer}`;
  return [makeRow(['outages', name], median(await timeCompiles()), 'ms', { alone })];
}

/** Limits h2's link, starts a transfer, and gives it time to fill the queues. */
async function saturateLink(session: UserSession, transfer: Transfer): Promise<Waiter> {
  const { lab, run } = session;
  await lab.host('h2').limitBandwidth();
  // Load the programs while the link is fast.
  await run(`dsh -H h2 sh -c 'sleep 0; cat /dev/null; head -c 0 big; md5sum /dev/null'`);
  const input = transfer === 'stdin' ? '< <(until [ -e go ]; do sleep 0.1; done; cat big)' : '';
  const script = `'${transfers[transfer]}' ${input}`;
  const command = await startWaiter(session, 'transferring', { script });
  await lab.host('h2').limitBandwidth(LINK_KILOBITS_PER_SECOND);
  await run('touch go');
  await sleep(6000);
  const bytesBefore = countLinkBytes(session);
  await sleep(4000);
  const kilobitsPerSecond = (8 * (countLinkBytes(session) - bytesBefore)) / 4000;
  if (kilobitsPerSecond < 0.7 * LINK_KILOBITS_PER_SECOND) {
    throw new Error(`${transfer} use only ${kilobitsPerSecond} kbit/s of the link`);
  }
  return command;
}

function countLinkBytes({ lab }: UserSession): number {
  const { up, down } = lab.host('h2').countLinkBytes();
  return up + down;
}
