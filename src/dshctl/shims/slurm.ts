/** Implements `dshctl shims slurm`, which provides Slurm-compatible commands. */
import { printLines, printDiagnostic } from '../output.ts';
import { formatPathHint, listPrograms } from './search-path.ts';
import { installShims, resolveShimLocation, stablePath } from './shim-set.ts';

const commands = ['sbatch', 'srun', 'squeue', 'scancel', 'sacct', 'sinfo', 'scontrol'];

/**
 * Creates the Slurm shims in `dir` or the default directory, and warns if a real Slurm is in PATH.
 */
export function createSlurmShims(dir: string | undefined): void {
  const location = resolveShimLocation('slurm', dir);
  const target = stablePath('packaging/shims/dsh-slurm');
  installShims(
    location,
    commands.map((name) => ({ path: `${location.directory}/${name}`, target })),
  );
  printLines([
    `Created ${commands.join(', ')}.`,
    formatPathHint(location.directory),
    'Running jobs are lost if this node is powered off, and pause while it is suspended.',
  ]);
  const real = listPrograms(location.directory, (name) => commands.includes(name));
  if (real.length > 0) {
    printDiagnostic(
      `warning: PATH has a real Slurm (${real.join(', ')}); the shims run it unless DSH_SLURM=1`,
    );
  }
}
