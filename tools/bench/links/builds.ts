/** The scenarios of the `links` benchmark in which several commands run at once. */
import { type Workload, workloads } from '../../lab/workloads.ts';
import { waitUntil } from '../../lab/wait.ts';
import { unpackLua } from '../source-tree.ts';
import type { WorkloadLab } from '../workload-lab.ts';
import type { Recorder, Run } from './recorder.ts';
import type { Cell } from './results.ts';

const MAKE = 'make -s -j2 linux';
const DSH_MAKE = 'dsh-make -s -j20 linux';
const DISTCC = `DISTCC_FALLBACK=0 DISTCC_HOSTS='localhost/1 h2/3,lzo h3/3,lzo' \
  make -s -j7 linux CC='distcc gcc -std=gnu99'`;

/** Adds the workload `lua`. */
export async function addLua(lab: WorkloadLab): Promise<void> {
  const directory = await unpackLua(`${lab.lab.directory}/lua`);
  const lua: Workload = {
    setup: `cp -R ${directory}/. .`,
    reset: 'make -s clean',
    command: MAKE,
    check: `[ "$(./lua -e 'print(6 * 7)')" = 42 ] && ./luac -v`,
  };
  await lab.add('lua', lua);
}

/** The scenario `lua`: builds Lua on three hosts. */
export async function measureLua(
  lab: WorkloadLab,
  recorder: Recorder,
  link: Cell['link'],
): Promise<void> {
  await recorder.interleave(
    { link, workload: 'lua' },
    { ...listBuilds(lab), distcc: () => lab.time('lua', DISTCC) },
  );
}

/** The scenario `cluster`: builds Lua on one host, and then on all of them. */
export async function measureCluster(lab: WorkloadLab, recorder: Recorder): Promise<void> {
  await recorder.interleave({ link: 'wifi', workload: 'cluster' }, listBuilds(lab));
}

/** The cold build comes first, because it warms the nodes up for the next one. */
function listBuilds(lab: WorkloadLab): Record<'cold' | 'warm' | 'local', Run> {
  const build = (): ReturnType<Run> => lab.time('lua', DSH_MAKE);
  return {
    cold: () => lab.clearCaches().then(build),
    warm: build,
    local: () => lab.time('lua', MAKE),
  };
}

/** The scenario `beside`: compiles on a node for as long as another command writes 150 MB there. */
export async function measureBeside(
  lab: WorkloadLab,
  recorder: Recorder,
  link: Cell['link'],
): Promise<void> {
  const cell = { link, workload: 'beside' } as const;
  const compile = (prefix: string) => lab.time('beside', `${prefix} ${workloads.gcc.command}`);
  await recorder.median({ ...cell, method: 'local' }, () => compile(''));
  await compile('dsh -H h2');

  let isWriting = true;
  const writing = lab
    .run(`dsh -H h2 dd if=/dev/urandom of=big bs=1M count=150 status=none
      [ $(stat -c %s big) = $((150 << 20)) ]; rm big`)
    .finally(() => (isWriting = false));
  const compiling = async (): Promise<void> => {
    const hasData = async () => (await lab.run('find . -maxdepth 1 -name big -size +1M')) !== '';
    await waitUntil('the write to start', hasData);
    await recorder.slowest(
      { ...cell, method: 'warm' },
      () => compile('dsh -H h2'),
      () => !isWriting,
    );
  };
  await Promise.all([writing, compiling()]);
}
