/** 200 jobs of 1 to 4 GPUs, or of 2 to 24 GiB of one, from three hosts, in a cluster that is disturbed all the time. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { type NetnsHost, type NetnsLab, startNetnsLab } from '../../../tools/lab/netns.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { createRandom } from '../../../tools/sim/random.ts';
import { gpuId, writeGpus } from '../../fixtures/scripted-gpus.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

const JOBS = 200;
/** So many clients are killed early. Their jobs need not finish. */
const KILLED = 20;
/** TCP waits longer after each try. After a cut it gets through within the same time, but not if the next cut has come. */
const PAUSE_MS = 1500;
const counts: Readonly<Record<string, number>> = { h1: 2, h2: 4, h3: 8 };
/** Locks a file for each GiB that it has. The kernel frees the locks with the process, however that ends. */
const job = `use Fcntl ':flock';
my ($count, $size, $seconds) = @ARGV;
my @gpus = split /,/, $ENV{NVIDIA_VISIBLE_DEVICES};
sub note { open my $file, '>>', $_[0]; print $file $_[1], $/ }
for my $gpu (@gpus) {
  my $left = $size;
  for (my $at = 0; $at < 48 && $left > 0; $at++) {
    open my $file, '>', "held/$gpu-" . $at % 24;
    if (flock $file, LOCK_EX | LOCK_NB) { push @held, $file; $left-- } else { note 'beside', $gpu }
  }
  note 'twice', $gpu if $left > 0;
}
select undef, undef, undef, $seconds;
note 'done', $count if @gpus == $count;
`;

describe('jobs with GPUs', {
  tags: ['full-suite', 'root', 'iproute2', 'openssh-server', 'openssh-client'],
}, () => {
  const directory = createTemporaryFolder();
  const restarts = new Map<string, Promise<void>>();
  let lab: NetnsLab;

  beforeAll(async () => {
    for (const [host, length] of Object.entries(counts)) {
      const rows = Array.from({ length }, (_, at) => `${gpuId(host, at)}, NVIDIA L4, 24576, 0, 0`);
      writeGpus(`${directory}/${host}`, rows);
    }
    lab = await startNetnsLab({
      hosts: Object.keys(counts),
      daemonPrograms: (host) => `${directory}/${host}`,
    });
  });
  afterAll(() => lab.close());

  /** Starts the jobs within ten seconds. Returns how many GPUs those asked for that must finish. */
  async function runJobs(): Promise<readonly number[]> {
    const random = createRandom(2, 'test');
    const runs = Array.from({ length: JOBS }, async (_, index) => {
      const isPart = random() < 0.7;
      const gpus = isPart ? 1 : 1 + Math.floor(random() * 4);
      const size = isPart ? 2 + Math.floor(random() * 23) : 24;
      const wish = isPart ? `--gpu-mem ${size}G` : `--gpus ${gpus}`;
      const seconds = (0.1 + random() / 2).toFixed(2);
      const host = `h${1 + Math.floor(random() * 3)}`;
      const end = index < KILLED ? 'timeout -s KILL 4' : '';
      await sleep(random() * 10_000);
      const line = `exec ${end} dsh -q ${wish} perl job ${gpus} ${size} ${seconds}`;
      const { status, stderr } = await callWhenDaemonAnswers(host, line);
      if (index < KILLED) return 0;
      expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
      return gpus;
    });
    return (await Promise.all(runs)).filter((gpus) => gpus > 0);
  }

  /** While a daemon restarts, a new call from its host says so and has run nothing. */
  async function callWhenDaemonAnswers(host: string, line: string): Promise<CommandResult> {
    for (;;) {
      await restarts.get(host);
      const result = await lab.runFrom(host, ['sh', '-c', line], {
        directory,
        deadlineMs: 200_000,
      });
      if (!result.stderr.startsWith('dsh: no dshd answers')) return result;
    }
  }

  async function restartDaemon(host: NetnsHost): Promise<void> {
    await host.kill('dshd');
    await host.startDaemon();
  }

  test('never get more than there is, and all run, though daemons restart, nodes are cut off, and clients die', async () => {
    mkdirSync(`${directory}/held`);
    for (const name of ['twice', 'done', 'beside']) writeFileSync(`${directory}/${name}`, '');
    writeFileSync(`${directory}/job`, job);
    const running = runJobs();
    for (const host of [...lab.hosts, ...lab.hosts]) {
      restarts.set(host.name, restartDaemon(host));
      await restarts.get(host.name);
      await host.cutFor(PAUSE_MS);
      await sleep(PAUSE_MS);
    }
    const asked = await running;
    expect(readFileSync(`${directory}/twice`, 'utf8')).toBe('');
    expect(readFileSync(`${directory}/beside`, 'utf8')).not.toBe('');
    const done = readFileSync(`${directory}/done`, 'utf8').trim().split('\n').map(Number);
    const count = (list: readonly number[], gpus: number): number =>
      list.filter((each) => each === gpus).length;
    for (const gpus of [1, 2, 3, 4]) {
      expect(count(done, gpus)).toBeGreaterThanOrEqual(count(asked, gpus));
    }
    await waitUntil('all GPUs to be free', async () => {
      const { stdout } = await lab.runFrom('h1', ['dshctl', 'status']);
      return stdout.match(/^h\d:\d +free /gm)?.length === 14;
    });
  });
});
