/** The `start-up` benchmark: how long everyday commands take, against an empty Node.js program. */
import { writeFileSync } from 'node:fs';
import { slurmDirectory } from '../../lab/project-paths.ts';
import { runOn, startBenchLab, warmUp } from '../bench-lab.ts';
import type { BenchContext } from '../context.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import { median } from '../statistics.ts';
import { timeInterleaved } from '../timing.ts';

/** Runs the measurements that docs/benchmarks.md describes. */
export async function benchStartUp(context: BenchContext): Promise<readonly ResultRow[]> {
  const lab = await startBenchLab(context, { hosts: 3 });
  await warmUp(lab, 'h1', ['h2']);
  const empty = `${context.directory}/empty.cjs`;
  writeFileSync(empty, '');
  const job = (
    await runOn(lab, 'h1', ['dsh', '-q', '--detach', '-H', 'h2', 'sleep', '600'])
  ).trim();

  const others = {
    '`dshctl jobs`': { argv: ['dshctl', 'jobs'] },
    '`dshctl logs`': { argv: ['dshctl', 'logs', job] },
    '`squeue`': { argv: [`${slurmDirectory}/squeue`] },
    'completing a job ID': { argv: ['dshctl', '__complete', 'jobs'] },
    '`dsh --help`': { argv: ['dsh', '--help'] },
    'an empty Node.js program': { argv: [process.execPath, empty] },
  };
  const { status, ...times } = await timeInterleaved(context, lab, 'h1', {
    commands: { status: { argv: ['dshctl', 'status'] }, ...others },
    rounds: context.fullOrQuick(41, 2),
  });
  await runOn(lab, 'h1', ['dshctl', 'kill', job]);
  const baselines = Object.entries(times).map(([name, samples]) => [name, median(samples)]);
  return [
    makeRow(['start-up', '`dshctl status`'], median(status), 'ms', Object.fromEntries(baselines)),
  ];
}
