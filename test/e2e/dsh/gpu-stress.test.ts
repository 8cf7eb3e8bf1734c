/**
 * Stress-tests GPU scheduling. Three nodes submit 200 jobs, each requesting 1 to 4 GPUs or 2 to 24
 * GiB of one GPU, while faults are injected continuously.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { type NetnsHost, type NetnsLab, startNetnsLab } from '../../../tools/lab/netns.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { createRandom } from '../../../tools/sim/random.ts';
import { gpuId, writeGpus } from '../../fixtures/scripted-gpus.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const JOBS = 200;
/** The number of clients that are killed early. Their jobs need not finish. */
const KILLED_CLIENTS = 20;
/**
 * The length of each network outage, and of the pause after it. Because of exponential backoff, TCP
 * needs as long to recover as the outage lasted, and it would not recover if the next outage came
 * sooner.
 */
const PAUSE_MS = 1500;
const gpuCounts: Readonly<Record<string, number>> = { h1: 2, h2: 4, h3: 8 };
/**
 * A Perl job that locks one file per GiB that it was granted. The kernel releases the locks however
 * the process exits.
 */
const job = `use Fcntl ':flock';
my ($count, $size, $seconds) = @ARGV;
my @gpus = split /,/, $ENV{NVIDIA_VISIBLE_DEVICES};
sub record { open my $file, '>>', $_[0]; print $file $_[1], $/ }
for my $gpu (@gpus) {
  my $left = $size;
  for (my $at = 0; $at < 48 && $left > 0; $at++) {
    open my $file, '>', "held/$gpu-" . $at % 24;
    if (flock $file, LOCK_EX | LOCK_NB) { push @held, $file; $left-- } else { record 'shared', $gpu }
  }
  record 'overcommitted', $gpu if $left > 0;
}
select undef, undef, undef, $seconds;
record 'done', $count if @gpus == $count;
`;

describe('GPU jobs', {
  tags: ['root', 'iproute2', 'openssh-server', 'openssh-client'],
}, () => {
  const directory = createTemporaryDirectory();
  const restarts = new Map<string, Promise<void>>();
  let lab: NetnsLab;

  beforeAll(async () => {
    for (const [host, length] of Object.entries(gpuCounts)) {
      const rows = Array.from({ length }, (_, at) => `${gpuId(host, at)}, NVIDIA L4, 24576, 0, 0`);
      writeGpus(`${directory}/${host}`, rows);
    }
    lab = await startNetnsLab({
      hosts: Object.keys(gpuCounts),
      extraPathDirectory: (host) => `${directory}/${host}`,
    });
  });
  afterAll(() => lab.close());

  /** Submits all jobs within ten seconds. Returns the GPU count of each job that must finish. */
  async function runJobs(): Promise<readonly number[]> {
    const random = createRandom(2, 'test');
    const runs = Array.from({ length: JOBS }, async (_, index) => {
      const isFractional = random() < 0.7;
      const gpus = isFractional ? 1 : 1 + Math.floor(random() * 4);
      const size = isFractional ? 2 + Math.floor(random() * 23) : 24;
      const request = isFractional ? `--gpu-mem ${size}G` : `--gpus ${gpus}`;
      const seconds = (0.1 + random() / 2).toFixed(2);
      const host = `h${1 + Math.floor(random() * 3)}`;
      const killPrefix = index < KILLED_CLIENTS ? 'timeout -s KILL 4' : '';
      await sleep(random() * 10_000);
      const line = `exec ${killPrefix} dsh -q ${request} perl job ${gpus} ${size} ${seconds}`;
      const { status, stderr } = await runWhenDaemonIsUp(host, line);
      if (index < KILLED_CLIENTS) return 0;
      expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
      return gpus;
    });
    return (await Promise.all(runs)).filter((gpus) => gpus > 0);
  }

  /**
   * Runs a command, retrying while the host's daemon restarts. Such an attempt fails without
   * running anything.
   */
  async function runWhenDaemonIsUp(host: string, line: string): Promise<CommandResult> {
    for (;;) {
      await restarts.get(host);
      const result = await lab.runFrom(host, ['sh', '-c', line], {
        directory,
        timeoutMs: 200_000,
      });
      if (!result.stderr.startsWith('dsh: dshd is not running')) return result;
    }
  }

  async function restartDaemon(host: NetnsHost): Promise<void> {
    await host.kill('dshd');
    await host.startDaemon();
  }

  test('all run without overcommitting a GPU, despite daemon restarts, network outages and killed clients', async () => {
    mkdirSync(`${directory}/held`);
    for (const name of ['overcommitted', 'done', 'shared']) {
      writeFileSync(`${directory}/${name}`, '');
    }
    writeFileSync(`${directory}/job`, job);
    const running = runJobs();
    for (const host of [...lab.hosts, ...lab.hosts]) {
      restarts.set(host.name, restartDaemon(host));
      await restarts.get(host.name);
      await host.disconnectFor(PAUSE_MS);
      await sleep(PAUSE_MS);
    }
    const requested = await running;
    expect(readFileSync(`${directory}/overcommitted`, 'utf8')).toBe('');
    expect(readFileSync(`${directory}/shared`, 'utf8')).not.toBe('');
    const done = readFileSync(`${directory}/done`, 'utf8').trim().split('\n').map(Number);
    const count = (list: readonly number[], gpus: number): number =>
      list.filter((each) => each === gpus).length;
    for (const gpus of [1, 2, 3, 4]) {
      expect(count(done, gpus)).toBeGreaterThanOrEqual(count(requested, gpus));
    }
    await waitUntil('all GPUs to be free', async () => {
      const { stdout } = await lab.runFrom('h1', ['dshctl', 'status']);
      return stdout.match(/^h\d\/gpu\d +free /gm)?.length === 14;
    });
  });
});
