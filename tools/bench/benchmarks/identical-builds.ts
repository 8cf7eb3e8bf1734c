/**
 * Checks that dsh-make produces the same files as make. It builds real programs twice: with make,
 * and with dsh-make on hosts that do not share the source tree. On the command line, this benchmark
 * is called `same`.
 */
import { mkdirSync } from 'node:fs';
import type { Lab } from '../../lab/cluster.ts';
import { hideDirectoryOn, runOn, startBenchLab, warmUp } from '../bench-lab.ts';
import { singleSample } from '../statistics.ts';
import { measureHostUsage } from '../host-usage.ts';
import { compareBuildOutputs, readBuildOutputs, type BuildOutputs } from '../build-outputs.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import type { BenchContext } from '../context.ts';
import { unpackSource } from '../source-tree.ts';

interface Program {
  readonly title: string;
  /** The name of the Debian source package. */
  readonly source: string;
  /** The shell commands that configure and build the program. `$MAKE` is `make` or `dsh-make`. */
  readonly configure?: string;
  readonly build: string;
  /** A command that runs make again after the build, and should find nothing to do. */
  readonly rebuild: string;
}

/** The commands for a program that is built directly with make. */
const makeCommands = { build: '$MAKE -j16', rebuild: 'make' };
/** The commands for a program that is built as a Debian package. */
const debianCommands = {
  build: 'DEB_BUILD_OPTIONS=parallel=16 dpkg-buildpackage -b -uc',
  rebuild: 'make -C "$(ls -d obj-* || echo .)"',
};

const programs: readonly Program[] = [
  { title: 'Lua', source: 'lua5.4', ...makeCommands },
  { title: 'zlib', source: 'zlib', configure: './configure', ...makeCommands },
  { title: 'bash', source: 'bash', configure: './configure CFLAGS=-O1', ...makeCommands },
  { title: 'hello (Debian package, autotools)', source: 'hello', ...debianCommands },
  { title: 'cjson (Debian package, CMake)', source: 'cjson', ...debianCommands },
  { title: 'tree (Debian package, handwritten Makefile)', source: 'tree', ...debianCommands },
];

const TIMEOUT_MS = 1_800_000;

/**
 * Reports, for each program, how many outputs differ and what share of the CPU time was spent on
 * remote nodes.
 */
export async function benchIdenticalBuilds(context: BenchContext): Promise<readonly ResultRow[]> {
  const requirements = ['root', 'iproute2', 'debhelper', 'cmake', 'bison', 'help2man', 'texinfo'];
  if (
    !context.hasRequirements('same', [
      ...requirements,
      ...programs.map(({ source }) => `source:${source}`),
    ])
  )
    return [];
  const lab = await startBenchLab(context, { hosts: 3, quotaPercent: 100 });
  const directory = `${context.directory}/unshared`;
  mkdirSync(directory);
  await hideDirectoryOn(lab, ['h2', 'h3'], directory);
  await warmUp(lab, 'h1', ['h2', 'h3']);
  const rows: ResultRow[] = [];
  for (const program of programs.slice(0, context.fullOrQuick(programs.length, 1))) {
    context.log(program.title);
    rows.push(...(await compareBuildsOfProgram(lab, `${directory}/${program.source}`, program)));
  }
  return rows;
}

async function compareBuildsOfProgram(
  lab: Lab,
  directory: string,
  program: Program,
): Promise<readonly ResultRow[]> {
  const { title, source, configure = ':', build, rebuild } = program;
  const run = async (script: string): Promise<BuildOutputs> => {
    await runOn(lab, 'h1', ['sh', '-ec', script], { directory, timeoutMs: TIMEOUT_MS });
    return readBuildOutputs(`${directory}/work`);
  };
  mkdirSync(`${directory}/work`, { recursive: true });
  await unpackSource(source, `${directory}/work/source`);
  await run(`(cd work/source; ${configure}); cp -a work fresh`);
  const buildWith = (make: string): Promise<BuildOutputs> =>
    run(`rm -r work; cp -a fresh work; cd work/source; export MAKE=${make}; ${build}`);
  const local = await buildWith('make');
  const { result: distributed, cpuMs } = await measureHostUsage(lab, () => buildWith('dsh-make'));
  const rebuilt = await run(`cd work/source; ${rebuild}`);
  const percent = 100 * (1 - cpuMs[0]! / cpuMs.reduce((sum, each) => sum + each));
  return [
    compareBuildOutputs(['same', title], { local, distributed, rebuilt }),
    makeRow(['same', `${title}: share of CPU time on remote nodes`], singleSample(percent), '%'),
  ];
}
