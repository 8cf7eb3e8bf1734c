/** Real programs, built by make and by dsh-make on hosts that have none of their files. The results must be the same. */
import { mkdirSync } from 'node:fs';
import type { Lab } from '../../lab/cluster.ts';
import { hideOn, runOn, startBenchLab, warmUp } from '../bench-lab.ts';
import { single } from '../statistics.ts';
import { observe } from '../host-usage.ts';
import { compareResults, readResults, type Results } from '../build-outputs.ts';
import { makeRow, type Row } from '../result-row.ts';
import type { Setting } from '../context.ts';
import { unpackSource } from '../source-tree.ts';

interface Program {
  readonly title: string;
  readonly source: string;
  /** Lines of sh. `$MAKE` builds. */
  readonly configure?: string;
  readonly build: string;
  /** What has nothing to do after that. */
  readonly again: string;
}

const plain = { build: '$MAKE -j16', again: 'make' };
const debian = {
  build: 'DEB_BUILD_OPTIONS=parallel=16 dpkg-buildpackage -b -uc',
  again: 'make -C "$(ls -d obj-* || echo .)"',
};

const programs: readonly Program[] = [
  { title: 'Lua', source: 'lua5.4', ...plain },
  { title: 'zlib', source: 'zlib', configure: './configure', ...plain },
  { title: 'bash', source: 'bash', configure: './configure CFLAGS=-O1', ...plain },
  { title: 'the package hello (autotools)', source: 'hello', ...debian },
  { title: 'the package cjson (CMake)', source: 'cjson', ...debian },
  { title: 'the package tree (a Makefile by hand)', source: 'tree', ...debian },
];

const DEADLINE_MS = 1_800_000;

export async function benchSame(setting: Setting): Promise<readonly Row[]> {
  const tools = ['root', 'iproute2', 'debhelper', 'cmake', 'bison', 'help2man', 'texinfo'];
  if (!setting.has('same', [...tools, ...programs.map(({ source }) => `source:${source}`)]))
    return [];
  const lab = await startBenchLab(setting, { hosts: 3, quotaPercent: 100 });
  const folder = `${setting.directory}/own`;
  mkdirSync(folder);
  await hideOn(lab, ['h2', 'h3'], folder);
  await warmUp(lab, 'h1', ['h2', 'h3']);
  const rows: Row[] = [];
  for (const program of programs.slice(0, setting.count(programs.length, 1))) {
    setting.say(program.title);
    rows.push(...(await compareProgram(lab, `${folder}/${program.source}`, program)));
  }
  return rows;
}

async function compareProgram(lab: Lab, folder: string, program: Program): Promise<readonly Row[]> {
  const { title, source, configure = ':', build, again } = program;
  const run = async (line: string): Promise<Results> => {
    await runOn(lab, 'h1', ['sh', '-ec', line], { directory: folder, deadlineMs: DEADLINE_MS });
    return readResults(`${folder}/work`);
  };
  mkdirSync(`${folder}/work`, { recursive: true });
  await unpackSource(source, `${folder}/work/source`);
  await run(`(cd work/source; ${configure}); cp -a work fresh`);
  const buildBy = (make: string): Promise<Results> =>
    run(`rm -r work; cp -a fresh work; cd work/source; export MAKE=${make}; ${build}`);
  const here = await buildBy('make');
  const { result: there, cpuMs } = await observe(lab, () => buildBy('dsh-make'));
  const later = await run(`cd work/source; ${again}`);
  const percent = 100 * (1 - cpuMs[0]! / cpuMs.reduce((sum, each) => sum + each));
  return [
    compareResults(['same', title], { here, there, later }),
    makeRow(['same', `${title}: CPU time on other hosts`], single(percent), '%'),
  ];
}
