/** Eight builds at once on one machine with 2 CPUs and 4 GiB. Each waits for a download first, and then needs 1 GiB. */
import { cpSync, existsSync, mkdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { runOn, startBenchLab } from './bench-lab.ts';
import { single } from './statistics.ts';
import { observe, type Observed } from './host-usage.ts';
import { type Goal, makeRow, type Row } from './result-row.ts';
import type { Setting } from './context.ts';
import { unpackLua } from './source-tree.ts';

const BUILDS = 8;
const OLD_GROUPS = '/sys/fs/cgroup/memory';
const IN_TURN = 'by hand, one after the other';

const build = `#!/bin/bash
set -eo pipefail
cd "$1"; make -s clean; sleep 2
\${AFTER_DOWNLOAD-} bash -o pipefail -c 'dd if=/dev/zero bs=1G count=1 status=none | { make -s -j2 linux && cat; }' >/dev/null
echo done
`;

/** Arguments of xargs. */
const ways = {
  dsh: '-P0 dsh --wait --cpus 2',
  [IN_TURN]: '-P1',
  'scripts changed to download first': `-P0 env 'AFTER_DOWNLOAD=flock ..'`,
  'all at once': '-P0',
};

export async function benchGate(setting: Setting): Promise<readonly Row[]> {
  if (!setting.has('gate', ['root', 'iproute2', 'make', 'dpkg-dev', 'source:lua5.4'])) return [];
  const { directory } = setting;
  const lab = await startBenchLab(setting, { hosts: 1, quotaPercent: 200 });
  const group = limitMemory(setting, '4G');
  const lua = await unpackLua(`${directory}/lua`);
  const count = setting.count(BUILDS, 2);
  for (let each = 1; each <= count; each += 1)
    cpSync(lua.directory, `${directory}/${each}`, { recursive: true });
  writeFileSync(`${directory}/build`, build, { mode: 0o755 });
  await runOn(lab, 'h1', ['dsh', '--wait', '--cpus', '1', 'true']);
  const seen = new Map<string, Observed<string>>();
  // The two that are compared run again, in the other order, and their faster runs count.
  const all = Object.entries(ways);
  for (const [name, words] of [...all, ...all.slice(0, 2).toReversed()]) {
    const line = `echo 0 >${group}; seq ${count} | xargs -n1 ${words} ./build | wc -l`;
    const run = await observe(lab, () =>
      runOn(lab, 'h1', ['sh', '-c', line], { directory, deadlineMs: 600_000 }),
    );
    setting.say(`${name}: ${(run.ms / 1000).toFixed(1)} s`);
    if (run.ms < (seen.get(name)?.ms ?? Infinity)) seen.set(name, run);
  }
  const row = (
    what: string,
    unit: string,
    read: (run: Observed<string>) => number,
    goal: Omit<Goal, 'relation'>,
  ): Row => {
    const { dsh, ...peers } = Object.fromEntries(
      [...seen].map(([name, run]) => [name, single(read(run))]),
    );
    return makeRow(['gate', what], dsh!, unit, { goal: { relation: '<=', ...goal }, peers });
  };
  const limit = (1.1 * seen.get(IN_TURN)!.ms) / 1000;
  return [
    row('until the last one ends', 's', ({ ms }) => ms / 1000, {
      limit,
      basis: 'by hand, and 10 %',
    }),
    row('load', '', ({ load }) => load[0]!, { limit: 2.5 }),
    row('builds killed for memory', '', ({ result }) => count - Number(result), { limit: 0 }),
  ];
}

/** Returns the file by which a process joins the group. In cgroups of version 2, that must be the host's own. */
function limitMemory({ directory }: Setting, size: string): string {
  const name = `${directory}/lab`.slice(1).replaceAll('/', '-');
  if (existsSync(OLD_GROUPS)) {
    mkdirSync(`${OLD_GROUPS}/${name}`);
    process.once('exit', () => rmdirSync(`${OLD_GROUPS}/${name}`));
    writeFileSync(`${OLD_GROUPS}/${name}/memory.limit_in_bytes`, size);
    return `${OLD_GROUPS}/${name}/cgroup.procs`;
  }
  writeFileSync(`/sys/fs/cgroup/${name}/memory.max`, size);
  return `/sys/fs/cgroup/${name}/h1/cgroup.procs`;
}
