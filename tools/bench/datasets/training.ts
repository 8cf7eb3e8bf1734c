/** Times the epochs of the reference project, `examples/training`, with the real PyTorch. */
import { attachDirectory } from '../../lab/attach-directory.ts';
import { projectDirectory } from '../../lab/project-paths.ts';
import { condaPrefix } from '../../provision/conda-environments.mjs';
import type { BenchContext } from '../context.ts';
import { withSshfs } from '../links/commands.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import { median, type Statistic } from '../statistics.ts';
import type { WorkloadLab } from '../workload-lab.ts';
import { settleFiles } from './dataset-lab.ts';

const PREFIX = condaPrefix('pytorch');
/**
 * The shell commands that set up the training's environment. The thread count must not depend on
 * how the project is started.
 */
const SETUP = `set -o pipefail; export PATH=${PREFIX}/bin:$PATH OMP_NUM_THREADS=1`;
const ADD_TIMES = 'while read -r line; do echo "$EPOCHREALTIME $line"; done';
const BATCH_SIZE = 32;

/** Returns the median time of the epochs after the first: with dsh, locally and with sshfs. */
export async function measureTraining(context: BenchContext, lab: WorkloadLab): Promise<ResultRow> {
  // train.py prints every 50th step.
  const epochSteps = context.fullOrQuick(250, 50);
  const steps = context.fullOrQuick(4, 2) * epochSteps;
  const samples = epochSteps * BATCH_SIZE;
  async function train(name: string, prefix: string, host?: string): Promise<Statistic> {
    context.log(`${name}: training on ${samples} samples`);
    const command = `${prefix} ./run.sh --name ${name} --steps ${steps}`;
    const output = await lab.run(`${SETUP}; ${command} | ${ADD_TIMES}`, host);
    return median(parseEpochSeconds(output, epochSteps));
  }

  attachDirectory(lab.lab.host('h1'), PREFIX, PREFIX);
  attachDirectory(lab.lab.host('h1'), `${projectDirectory}/examples/training`, '/opt/training');
  await lab.run(`${SETUP}; mkdir disk/training; cd disk/training; cp /opt/training/*.{py,sh} .
    python3 dataset.py --samples ${samples}`);
  await settleFiles(lab);
  const local = await train('local', 'cd disk/training;');
  const dsh = await train('dsh', 'cd disk/training; dsh -H h2');
  await lab.stopAgent();
  // Only sshfs needs PyTorch on the node.
  attachDirectory(lab.lab.host('h2'), PREFIX, PREFIX);
  const sshfs = await withSshfs(lab, 'disk/training', () => train('sshfs', 'cd ~/sshfs;', 'h2'));
  const name = `reference project, ${samples} samples: time per later epoch`;
  return makeRow(['datasets', name], dsh, 's', { local, sshfs });
}

function parseEpochSeconds(output: string, epochSteps: number): number[] {
  const ends = [...output.matchAll(/^(\S+) step (\d+):/gm)]
    .filter(([, , step]) => Number(step) % epochSteps === 0)
    .map(([, seconds]) => Number(seconds));
  return ends.slice(1).map((end, index) => end - ends[index]!);
}
