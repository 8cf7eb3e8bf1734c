/** Tests that the documented commands distribute the builds of each tool, as their traces show. */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { writeProgram } from '../../../tools/lab/demo/program.ts';
import { startBusyCallerLab, withoutCaller } from '../../fixtures/busy-caller-lab.ts';
import { readDocSection } from '../../fixtures/doc-section.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const [ninja, cmake, meson, cargo] = readDocSection(
  'docs/builds.md',
  'ninja, CMake, Meson and Cargo',
).blocks[0]!.split('\n');
const cmakeProject = `printf 'cmake_minimum_required(VERSION 3.13)\\nproject(p C)\\nadd_executable(program %s)' "$(echo *.c)" >CMakeLists.txt`;

describe('a traced build', { tags: ['make', 'gcc', 'openssh-server', 'openssh-client'] }, () => {
  const root = createTemporaryDirectory();
  let lab: Lab;
  let directory: string;

  beforeAll(async () => {
    lab = await startBusyCallerLab(root, 3);
  });
  afterAll(() => lab.close());
  beforeEach(() => {
    directory = `${mkdtempSync(`${root}/project-`)}/source`;
    writeProgram(directory);
  });

  async function run(script: string): Promise<string> {
    const environment = {
      ...withoutCaller,
      HOME: `${directory}/..`,
      CCACHE_DIR: `${directory}/../ccache`,
      RUSTUP_HOME: process.env['RUSTUP_HOME'] ?? `${homedir()}/.rustup`,
      CARGO_TERM_QUIET: 'true',
    };
    const result = await lab.runFrom('h1', ['bash', '-ec', script], {
      directory,
      environment,
      timeoutMs: 200_000,
    });
    expect(result).toMatchObject({ status: 0, stderr: '' });
    return result.stdout;
  }

  /** Runs a build, and returns the slices of its trace, each as `NODE NAME`. */
  async function trace(command: string | undefined): Promise<string[]> {
    await run(`${command} --dsh-trace=trace.json`);
    const events: { ph: string; pid: number; name: string; args: { name?: string } }[] = JSON.parse(
      readFileSync(`${directory}/trace.json`, 'utf8'),
    ).traceEvents;
    const findNode = (pid: number) =>
      events.find((each) => each.ph === 'M' && each.pid === pid)!.args.name;
    return events.filter(({ ph }) => ph === 'X').map(({ pid, name }) => `${findNode(pid)} ${name}`);
  }

  const countRemote = (slices: readonly string[]): number =>
    slices.filter((each) => /^h[23] /.test(each)).length;

  test.for([
    [ninja, `${cmakeProject}; cmake -B build -G Ninja`],
    [cmake, `${cmakeProject}; cmake -B build`],
    [
      meson,
      `printf "project('p', 'c')\\nexecutable('program'%s)" "$(printf ", '%s'" *.c)" >meson.build; CC=gcc meson setup build 2>&1`,
    ],
  ] as const)(
    'is distributed by %s',
    { tags: ['cmake', 'ninja-build', 'meson'] },
    async ([command, setup]) => {
      await run(setup);
      const objects = (await trace(command)).filter((each) => each.endsWith('.c.o'));
      expect(objects).toHaveLength(9);
      expect(countRemote(objects)).toBeGreaterThan(0);
      expect(await run('build/program')).toContain('compiled and linked');
    },
  );

  test(`is distributed by ${cargo}`, { tags: ['cargo'] }, async () => {
    await run(`rm *; cargo init --vcs none --name program
      for name in a b c d; do cargo new --vcs none --lib $name; sed -i "/dependencies/a $name.path = '$name'" Cargo.toml; done`);
    const slices = await trace(cargo);
    expect(slices.map((each) => each.split(' ')[1]!).toSorted()).toEqual([
      'a',
      'b',
      'c',
      'd',
      'program',
    ]);
    expect(countRemote(slices)).toBeGreaterThan(0);
    expect(await run('dsh-build cargo run')).toBe('Hello, world!\n');
  });

  test.for(['dsh-make CC="ccache gcc"', 'PATH=/usr/lib/ccache:$PATH dsh-make CC=gcc'])(
    'distributes only cache misses, also after a build of hits: %s',
    { tags: ['ccache'] },
    async (make) => {
      writeFileSync(
        `${directory}/Makefile`,
        'all: eight.o small.o files.o\n%.o: %.c ; cd . && $(CC) -c $<',
      );
      const countObjects = async (command: string) =>
        countRemote((await trace(`${command} -B`)).filter((each) => each.endsWith('.o')));
      expect(await countObjects(make)).toBe(3);
      expect(await countObjects(make)).toBe(0);
      expect(await countObjects(`ccache --clear; ${make}`)).toBe(3);
    },
  );

  test('avoids an excluded node, and keeps a marked target local', async () => {
    writeFileSync(
      `${directory}/Makefile`,
      'all: eight.o small.o files.o were.o\nfiles.o: export DSH_LOCAL = 1\nwere.o: export DSH_EXCLUDE = h1,h3',
    );
    expect(await trace('dsh-make --dsh-exclude=h2')).toEqual([
      'local files.o',
      'h2 were.o',
      'h3 eight.o',
      'h3 small.o',
    ]);
  });

  test.each([
    ['of one kind', 'running.', 3],
    ['that are all new', 'running.x', 7],
  ])('queues local recipes %s for the local CPU', async (_, prefix, concurrencyMax) => {
    const recipe = `mkdir ${prefix}$@; ls | grep -c running; gcc -march=native -c -o $@.o eight.c; rmdir ${prefix}$@`;
    writeFileSync(`${directory}/Makefile`, `all: $(shell seq 12)\n$(shell seq 0 12): ; @${recipe}`);
    const counts = (await run('dsh-make 0; dsh-make -j100')).trim().split('\n').map(Number);
    expect(Math.max(...counts)).toBeLessThanOrEqual(concurrencyMax);
  });

  test('fails if the trace cannot be written', async () => {
    expect(
      await run('dsh-make -s main.o --dsh-trace=/dev/full 2>&1 >/dev/null || echo $?'),
    ).toMatch(/^dsh-make: --dsh-trace: .*no space.*\n2\n$/);
  });
});
