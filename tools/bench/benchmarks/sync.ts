/** The `sync` benchmark: `dsh --sync` against rsync with ssh, and against the mount. */
import { cpSync } from 'node:fs';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LinkName } from '../../lab/link.ts';
import { type Workload, workloads } from '../../lab/workloads.ts';
import { runOn } from '../bench-lab.ts';
import type { BenchContext } from '../context.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import { median } from '../statistics.ts';
import { LINK_SETTLING_MS, startWorkloadLab, type WorkloadLab } from '../workload-lab.ts';
import { benchNoOp } from './sync-no-op.ts';

const SSH = 'ssh -o ControlPath=/tmp/master';
const RSYNC = `rsync -az -e '${SSH}' --exclude={/.git,/build}`;

/** A workload with 1,600 files, of which one is edited and compiled. */
const edit: Workload = {
  setup: `${workloads.tar.setup}; tar xf t.tar; rm t.tar; mkdir build; echo /build >.gitignore
    printf '#include <stdio.h>\\nint main(void) { return puts("a"); }\\n' >a.c; git init -q; git add .
    dshctl uninclude build >/dev/null`,
  reset: 'echo "int v$RANDOM$RANDOM;" >>a.c',
  command: 'gcc -c a.c -o build/a.o && tail -n 1 a.c',
  check: '[ "$(cat)" = "$(tail -n 1 a.c)" ]',
};

/** A workload that installs ESLint's own files from an archive, so that no registry is needed. */
const install: Workload = {
  setup: `cp -r /srv/node-project/node_modules/eslint package
    echo '{"name":"e","version":"1.0.0"}' >package/package.json; tar czf e.tgz package; rm -r package
    echo '{"dependencies":{"e":"file:e.tgz"}}' >package.json; echo /node_modules >.gitignore
    printf '%s\\n' offline=true audit=false fund=false update-notifier=false >.npmrc
    npm install -s; git init -q; git add .`,
  command: 'npm ci -s && find node_modules -type f | wc -l',
  check: '[ "$(cat)" -gt 300 ]',
};

/** Runs the measurements that docs/benchmarks.md describes. */
export async function benchSync(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('sync', ['root', 'workload-root'])) return [];
  const lab = await startWorkloadLab(context, { hosts: 2 });
  await addNpm(lab);
  await lab.add('edit', edit);
  await lab.add('install', install);
  await lab.run(`${SSH} -M -N -f h2 >/dev/null 2>&1`);

  const rsync = `${RSYNC} --delete ./ h2:copy/ && ${SSH} h2 'cd copy && mkdir -p build && ${edit.command}' && ${RSYNC} -u h2:copy/ ./`;
  const compile = { own: `dsh -q --sync -H h2 --sh '${edit.command}'`, other: rsync };
  const rows: ResultRow[] = [];
  for (const link of ['wifi', 'vpn'] as const) {
    await setLink(lab, link);
    const { own, other } = await timePairs(lab, 'edit', compile, context.fullOrQuick(15, 2));
    rows.push(
      makeRow(['sync', `one-line edit, ${link}`], own, 's', { 'rsync, ssh, rsync': other }),
    );
  }

  const command = `-H h2 --sh '${install.command}'`;
  const scripts = { own: `dsh -q --sync ${command}`, other: `dsh ${command}` };
  const { own, other } = await timePairs(lab, 'install', scripts, context.fullOrQuick(3, 1));
  rows.push(makeRow(['sync', '`npm ci`, vpn'], own, 's', { 'the mount': other }));

  await lab.lab.host('h1').setLink('lan');
  return [...rows, ...(await benchNoOp(context, lab, SSH))];
}

/** Installs npm on every host, because the root filesystem has only Node.js. */
async function addNpm({ lab }: WorkloadLab): Promise<void> {
  const npm = `${dirname(process.execPath)}/../lib/node_modules/npm`;
  cpSync(npm, `${lab.directory}/npm`, { recursive: true, dereference: true });
  const script = `cp -r ${lab.directory}/npm /usr/lib; ln -s ../lib/npm/bin/npm-cli.js /usr/bin/npm`;
  for (const { name } of lab.hosts) await runOn(lab, name, ['sh', '-ec', script]);
}

async function setLink({ lab }: WorkloadLab, link: LinkName): Promise<void> {
  await lab.host('h1').setLink(link);
  await sleep(LINK_SETTLING_MS);
}

/** Alternates between two scripts, after a first run of each that is not counted. */
async function timePairs(
  lab: WorkloadLab,
  workload: string,
  scripts: { readonly own: string; readonly other: string },
  count: number,
) {
  const own: number[] = [];
  const other: number[] = [];
  for (let round = 0; round <= count; round += 1) {
    own.push((await lab.time(workload, scripts.own))!);
    other.push((await lab.time(workload, scripts.other))!);
  }
  return { own: median(own.slice(1)), other: median(other.slice(1)) };
}
