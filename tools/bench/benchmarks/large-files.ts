/** The `large-files` benchmark: reading one large file on a node, through the mount and through sshfs. */
import type { BenchContext } from '../context.ts';
import { prepareAlternatives, withSshfs } from '../links/commands.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import { median } from '../statistics.ts';
import { startWorkloadLab } from '../workload-lab.ts';

const READ = 'dd of=/dev/null bs=1M status=none if=';

/** Runs the measurements that docs/benchmarks.md describes. */
export async function benchLargeFiles(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('large-files', ['root', 'workload-root'])) return [];
  const lab = await startWorkloadLab(context, { hosts: 2, isBare: true });
  for (const { name } of lab.lab.hosts) await lab.run('echo Compression no >>~/.ssh/config', name);
  await prepareAlternatives(lab);
  await lab.run('mkdir data; dshctl trust h2; dsh -H h2 true');

  async function timeSeconds(script: string, host?: string): Promise<number> {
    const startMs = performance.now();
    await lab.run(script, host);
    return (performance.now() - startMs) / 1000;
  }

  const mebibytes = context.fullOrQuick(512, 4);
  const rounds: Record<'dsh' | 'sshfs', number[]>[] = [];
  while (rounds.length < context.fullOrQuick(5, 1)) {
    await lab.run(`rm -f data/*; head -c ${mebibytes}M /dev/urandom >data/weights`);
    await lab.run('find /var/tmp/dsh-$UID/files -mindepth 2 -type f -delete', 'h2');
    const readTwice = async (script: string, host?: string): Promise<number[]> => [
      await timeSeconds(script, host),
      await timeSeconds(script, host),
    ];
    const sshfs = await withSshfs(lab, 'data', () => readTwice(`${READ}$HOME/sshfs/weights`, 'h2'));
    rounds.push({ sshfs, dsh: await readTwice(`dsh -q -H h2 ${READ}data/weights`) });
  }

  return ['first', 'second'].map((name, at) =>
    makeRow(['large-files', `${name} read`], median(rounds.map(({ dsh }) => dsh[at]!)), 's', {
      sshfs: median(rounds.map(({ sshfs }) => sshfs[at]!)),
    }),
  );
}
