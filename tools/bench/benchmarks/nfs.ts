/** The `nfs` benchmark: the cost of the coherence barrier on a real NFS mount. */
import { destroyLab } from '../../lab/teardown.ts';
import { startUmlLab } from '../../lab/uml.ts';
import { runOn, warmUp } from '../bench-lab.ts';
import { median } from '../statistics.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import type { BenchContext } from '../context.ts';
import { timeInterleaved } from '../timing.ts';

const REQUIREMENTS = ['root', 'user-mode-linux', 'nfs-kernel-server', 'nfs-common', 'kmod', 'gcc'];

/** Times a remote `cp` with and without the barrier, in directories of 10 and 10,000 files. */
export async function benchNfs(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('nfs', REQUIREMENTS)) return [];
  const directory = `${context.directory}/lab`;
  context.defer(() => destroyLab(directory));
  // The hosts are User-mode Linux (UML) virtual machines.
  context.log('2 virtual machines and an NFS server; processes start slowly in them');
  const lab = await startUmlLab({ hosts: 2, directory });
  await warmUp(lab, 'h1', ['h2']);
  const createFilesScript =
    'mkdir few many; seq 10 | (cd few; xargs touch); seq 10000 | (cd many; xargs touch)';
  await runOn(lab, 'h1', ['sh', '-c', createFilesScript]);
  const copyCommand = (
    subdirectory: string,
    coherence: string,
  ): { readonly argv: readonly string[] } => ({
    argv: [
      'env',
      '-C',
      subdirectory,
      'dsh',
      `--coherence=${coherence}`,
      '-H',
      'h2',
      'cp',
      '1',
      'a',
    ],
  });
  const times = await timeInterleaved(context, lab, 'h1', {
    commands: {
      few: copyCommand('few', 'auto'),
      many: copyCommand('many', 'auto'),
      fewWithoutBarrier: copyCommand('few', 'off'),
      manyWithoutBarrier: copyCommand('many', 'off'),
    },
    rounds: context.fullOrQuick(100, 2),
  });
  return [
    makeRow(['nfs', 'dsh cp among 10 files, p50'], median(times.few), 'ms', {
      '--coherence off': median(times.fewWithoutBarrier),
    }),
    makeRow(['nfs', 'dsh cp among 10,000 files, p50'], median(times.many), 'ms', {
      '--coherence off': median(times.manyWithoutBarrier),
    }),
  ];
}
