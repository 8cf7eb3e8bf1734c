/** What it costs to check the files of a command on real NFS. */
import { endLab } from '../../lab/teardown.ts';
import { startUmlLab } from '../../lab/uml.ts';
import { runOn, warmUp } from '../bench-lab.ts';
import { median } from '../statistics.ts';
import { makeRow, type Row } from '../result-row.ts';
import type { Setting } from '../context.ts';
import { timeInTurn } from '../timing.ts';

const NEEDS = ['root', 'user-mode-linux', 'nfs-kernel-server', 'nfs-common', 'kmod', 'gcc'];
/** How much longer a command may take in a directory of 10,000 files than in one of 10. */
const MANY_FILES_RATIO = 1.5;

export async function benchNfs(setting: Setting): Promise<readonly Row[]> {
  if (!setting.has('nfs', NEEDS)) return [];
  const directory = `${setting.directory}/lab`;
  setting.atEnd(() => endLab(directory));
  setting.say('2 virtual machines and a file server, in which processes start slowly');
  const lab = await startUmlLab({ hosts: 2, directory });
  await warmUp(lab, 'h1', ['h2']);
  const fill = 'mkdir few many; seq 10 | (cd few; xargs touch); seq 10000 | (cd many; xargs touch)';
  await runOn(lab, 'h1', ['sh', '-c', fill]);
  const copy = (folder: string, coherence: string): { readonly words: readonly string[] } => ({
    words: ['env', '-C', folder, 'dsh', `--coherence=${coherence}`, '-H', 'h2', 'cp', '1', 'a'],
  });
  const times = await timeInTurn(setting, lab, 'h1', {
    commands: {
      few: copy('few', 'auto'),
      many: copy('many', 'auto'),
      unchecked: copy('few', 'off'),
      manyUnchecked: copy('many', 'off'),
    },
    rounds: setting.count(100, 2),
  });
  const few = median(times.few);
  const limit = few.value * MANY_FILES_RATIO;
  return [
    makeRow(['nfs', 'dsh cp, p50'], few, 'ms', {
      peers: { '--coherence off': median(times.unchecked) },
    }),
    makeRow(['nfs', 'the same among 10,000 files'], median(times.many), 'ms', {
      goal: { relation: '<=', limit, basis: `${MANY_FILES_RATIO} x among 10 files` },
      peers: { '--coherence off': median(times.manyUnchecked) },
    }),
  ];
}
