/** `dshctl shims slurm`: provides Slurm's commands. */
import { printLines, say } from '../output.ts';
import { describeActivation, listPrograms } from './search-path.ts';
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
  const real = listPrograms(location.directory, (name) => commands.includes(name));
  if (real.length > 0) {
    say(`warning: PATH has a real Slurm (${real.join(', ')}); the shims run it unless DSH_SLURM=1`);
  }
}
