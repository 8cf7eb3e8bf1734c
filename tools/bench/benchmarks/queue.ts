/** The `queue` benchmark: what commands cost as the number of pending jobs grows. */
import { readLink } from '../../../src/os/read-files.ts';
import type { Lab } from '../../lab/cluster.ts';
import { findByArguments } from '../../lab/process-table.ts';
import { projectDirectory, slurmDirectory } from '../../lab/project-paths.ts';
import { runOn, startBenchLab, warmUp } from '../bench-lab.ts';
import type { BenchContext } from '../context.ts';
import { readResidentMebibytes } from '../process-usage.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import { median } from '../statistics.ts';

const TIMEOUT_MS = 600_000;
const SUBMIT = 'dsh -q --detach -H h2 --wait --cpus 8';

/** The commands that are timed while the jobs are pending. */
const commands = {
  '`dshctl jobs`': 'dshctl jobs',
  '`squeue -r`': `${slurmDirectory}/squeue -r`,
  '`dshctl wait --all --timeout 0`': 'dshctl wait --all --timeout 0 2>&1 || [ $? = 124 ]',
};

/** Runs the measurements that docs/benchmarks.md describes. */
export async function benchQueue(context: BenchContext): Promise<readonly ResultRow[]> {
  const lab = await startBenchLab(context, { hosts: 2, attributes: () => 'cpus=8' });
  await warmUp(lab, 'h1', ['h2']);
  await runOn(lab, 'h1', ['sh', '-c', `${SUBMIT} sleep 3600`]);
  const count = context.fullOrQuick(10_000, 50);
  const few = await measureQueue(lab, 'few', `seq ${count / 10} | xargs -n1 ${SUBMIT} true`);
  const many = await measureQueue(lab, 'many', `seq ${count} | xargs -n1 ${SUBMIT} true`);
  const array = await measureQueue(lab, 'array', `${SUBMIT} --array 1-${count} true`);
  return [...many].map(([name, value]) =>
    makeRow(['queue', name], median([value]), name === MEMORY ? 'MiB' : 's', {
      'a tenth as many': median([few.get(name)!]),
      'as one array': median([array.get(name)!]),
    }),
  );
}

const MEMORY = "the service's memory";

/** Measures one queue. It gets a new job store, so the submission includes the start of its service. */
async function measureQueue(
  lab: Lab,
  store: string,
  submission: string,
): Promise<Map<string, number>> {
  const results = new Map<string, number>();
  const options = { environment: { DSH_JOB_STORE: store }, timeoutMs: TIMEOUT_MS };
  async function time(name: string, script: string): Promise<void> {
    const startMs = performance.now();
    await runOn(
      lab,
      'h1',
      [
        'sh',
        '-ec',
        `{ ${script}; } >$0`,
        `${lab.directory}/${name === 'submitting' ? 'ids' : 'output'}`,
      ],
      options,
    );
    results.set(name, (performance.now() - startMs) / 1000);
  }

  await time('submitting', submission);
  for (const [name, script] of Object.entries(commands)) await time(name, script);
  const service = findByArguments(
    (argv) => argv[2] === `${projectDirectory}/dist/job-service.cjs`,
  ).find(({ pid }) => readLink(`/proc/${pid}/cwd`)?.endsWith(`/jobs-${store}`));
  const mebibytes = readResidentMebibytes(service!.pid);
  await time('`dshctl kill` with each ID', `dshctl kill $(cat ${lab.directory}/ids)`);
  return results.set(MEMORY, mebibytes);
}
