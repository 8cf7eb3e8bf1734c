/** `dshctl shims slurm`: provides Slurm's commands. */
import { printLines } from '../output.ts';
import { describeActivation } from './search-path.ts';
import { installShims, locateShims, stablePath } from './shim-set.ts';

const commands = ['sbatch', 'srun', 'squeue', 'scancel', 'sacct', 'sinfo', 'scontrol'];

export function createSlurmShims(dir: string | undefined): void {
  const location = locateShims('slurm', dir);
  const target = stablePath('packaging/shims/dsh-slurm');
  installShims(
    location,
    commands.map((name) => ({ path: `${location.directory}/${name}`, target })),
  );
  printLines([
    `Created ${commands.join(', ')}.`,
    describeActivation(location.directory),
    'Running jobs are lost if this machine is switched off or suspended.',
  ]);
}
