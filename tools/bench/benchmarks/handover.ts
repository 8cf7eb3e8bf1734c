/** The `handover` benchmark: submitting again after a one-line edit, against a plain rsync. */
import { cloneCondaEnvironment, hasCondaEnvironment } from '../../provision/conda-environments.mjs';
import { runOn } from '../bench-lab.ts';
import type { BenchContext } from '../context.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import { startLabWithSeparateRoots } from '../separate-roots.ts';
import { median } from '../statistics.ts';

const commands = {
  dsh: 'dsh -qn --detach=h2 python train.py >~/job',
  rsync: 'rsync -a ~/project ~/env h2:copy',
};

/** Runs the measurement that docs/benchmarks.md describes. */
export async function benchHandover(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('handover', ['root', 'iproute2', 'debian-root'])) return [];
  if (!hasCondaEnvironment('jupyter')) throw new Error('run npm run provision -- conda:jupyter');
  const lab = await startLabWithSeparateRoots(context, { hosts: 3 });
  const laptop = lab.host('h1');
  const prelude =
    'export CONDA_PREFIX=~/env PATH=~/env/bin:$PATH; mkdir -p ~/project; cd ~/project';
  const run = (script: string) =>
    runOn(lab, 'h1', ['bash', '-ec', `${prelude}; ${script}`], { timeoutMs: 600_000 });
  cloneCondaEnvironment('jupyter', `${lab.directory}/env`, '/root/env');
  await run(`mv ${lab.directory}/env ~; git init -q; cp -r ~/env/lib/python3.12/{asyncio,email,xml} .
    echo __pycache__ >.gitignore; touch train.py
    head -c $((${context.fullOrQuick(1e9, 5e8)} - $(du -sb ~/env | cut -f1))) /dev/urandom >~/env/lib/padding; ${commands.dsh}; ${commands.rsync}; sync`);
  await laptop.setLink('wifi');
  const samples: { name: string; seconds: number; kilobytes: number }[] = [];
  for (let round = 0; round < context.fullOrQuick(9, 1); round += 1) {
    for (const [name, command] of Object.entries(commands)) {
      // The pause lets the job services exit, as they would between two submissions.
      await run(
        `dshctl wait $(cat ~/job); echo pass >>train.py; sleep ${context.fullOrQuick(8, 0)}`,
      );
      const [startMs, startBytes] = [performance.now(), laptop.countLinkBytes().up];
      await run(command);
      const seconds = (performance.now() - startMs) / 1000;
      samples.push({ name, seconds, kilobytes: (laptop.countLinkBytes().up - startBytes) / 1000 });
    }
  }
  const summarize = (tool: string, key: 'seconds' | 'kilobytes') =>
    median(samples.filter(({ name }) => name === tool).map((sample) => sample[key]));
  const row = (key: 'seconds' | 'kilobytes', title: string, unit: string) =>
    makeRow(['handover', title], summarize('dsh', key), unit, {
      '`rsync -a`': summarize('rsync', key),
    });
  return [row('seconds', 'submitting again', 's'), row('kilobytes', 'data sent', 'kB')];
}
