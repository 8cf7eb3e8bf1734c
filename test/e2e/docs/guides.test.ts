/** docs/guide/builds.md: what starts commands by dsh, run as it is printed, with the real tools. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { writeProgram } from '../../../tools/lab/demo-program.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { readRecipe } from '../../fixtures/doc-section.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

const PROGRAM_OUTPUT = 'eight small files were compiled and linked together \n';

describe('a recipe', { tags: ['full-suite', 'openssh-server', 'gcc', 'libc6-dev', 'make'] }, () => {
  const folder = createTemporaryFolder();
  let lab: Lab;
  let directory: string;
  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 2 });
    mkdirSync(`${folder}/bin`);
    // Programs that are only examples: each writes down its arguments.
    for (const name of ['flac', 'Rscript', 'run-tests.sh']) {
      const text = '#!/bin/sh\ncat >/dev/null\necho "$@" >>"$LOG"\n';
      writeFileSync(`${folder}/bin/${name}`, text, { mode: 0o755 });
    }
  });
  afterAll(async () => lab.close());

  /** Runs lines of bash in a new directory with the demo's program; returns what they print. */
  async function run(
    name: string,
    script: string,
    files: Readonly<Record<string, string>> = {},
  ): Promise<string> {
    directory = `${folder}/${name}`;
    writeProgram(directory);
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(`${directory}/${path}`), { recursive: true });
      writeFileSync(`${directory}/${path}`, text);
    }
    const environment = {
      HOME: directory,
      // Where rustup has installed cargo, it looks there for the real one.
      RUSTUP_HOME: process.env.RUSTUP_HOME ?? `${homedir()}/.rustup`,
      LOG: `${directory}/log`,
      PATH: `${folder}/bin:${projectDirectory}/bin:${lab.environment('h1').PATH}`,
    };
    const made = await lab.runFrom('h1', ['bash', '-ec', script], {
      directory,
      environment,
      deadlineMs: 200_000,
    });
    expect({ status: made.status }, made.stderr + made.stdout).toEqual({ status: 0 });
    return made.stdout;
  }

  const logged = (): readonly string[] =>
    readFileSync(`${directory}/log`, 'utf8').trim().split('\n').toSorted();

  test('for make builds by dsh-make, by a variable and by PATH', async () => {
    const builds = readRecipe('make').blocks.map((block) => `${block}./program\nrm program *.o\n`);
    const printed = await run('make', builds.join(''));
    expect(builds).toHaveLength(3);
    expect(printed.split(PROGRAM_OUTPUT)).toHaveLength(4);
    expect(printed).toContain('dsh gcc -O2 -c');
    expect(readdirSync(`${directory}/.local/share/dsh-shims/compilers`)).toContain('gcc');
  });

  test('for CI runners runs the tests', async () => {
    const { blocks } = readRecipe('CI runners');
    await run('ci', `cp ${folder}/bin/run-tests.sh .\n${blocks.join('')}`);
    expect(logged()).toEqual(['']);
  });

  test('for a sweep runs every value', async () => {
    // The nodes may have less memory than the example wants.
    await run('sweep', readRecipe('A parameter sweep').blocks.join('').replace('4G', '64M'));
    expect(logged()).toHaveLength(20);
    expect(logged()[0]).toBe('fit.R 0.1 result-0.1.rds');
  });

  describe('for many files', { tags: ['parallel'] }, () => {
    test('runs a command for each', async () => {
      const files = { 'a.wav': '', 'b c.wav': '' };
      await run('files', readRecipe('Many files').blocks.join(''), files);
      expect(logged()).toEqual([
        '--best ./a.wav',
        '--best ./b c.wav',
        '--best a.wav',
        '--best b c.wav',
      ]);
    });
  });

  describe('for ccache', { tags: ['ccache'] }, () => {
    test('compiles by dsh what is not in the cache, and all again with another compiler', async () => {
      const build = `${readRecipe('ccache').blocks.join('')}ccache -s\n./program\nrm program *.o\n`;
      const upgrade = `mkdir new; printf '#!/bin/sh\\nexec %s "$@"\\n' $(command -v gcc) >new/gcc
chmod +x new/gcc; PATH=$PWD/new:$PATH\n`;
      const script = `export CCACHE_DIR=$PWD/.ccache\n${build}${build}${upgrade}${build}`;
      const printed = await run('ccache', script);
      expect(printed.split(PROGRAM_OUTPUT)).toHaveLength(4);
      const misses = [...printed.matchAll(/[Mm]iss(?:es)?:? +(\d+)/g)].map(([, count]) => count);
      expect([...new Set(misses)]).toEqual(['9', '18']);
    });
  });

  /** What ran by dsh, here or elsewhere. */
  const jobs = (printed: string): string => printed.split(/^when .*/m)[1] ?? '';

  describe('for CMake', { tags: ['cmake', 'ninja-build'] }, () => {
    const lists = `cmake_minimum_required(VERSION 3.13)
project(program C)
file(GLOB sources *.c)
add_executable(program \${sources})
enable_testing()
add_test(NAME one COMMAND program)
`;
    test.each(['', ' -G Ninja'])('builds and tests with the generator%s', async (generator) => {
      const { blocks, spans } = readRecipe('CMake and ninja');
      const build = blocks[0]!.replace('\n', `${generator}\n`);
      const older = build.replace(
        'CMAKE_TEST_LAUNCHER',
        spans.find((span) => span.endsWith('_EMULATOR'))!,
      );
      const script = `if cmake --help-variable-list | grep -x CMAKE_TEST_LAUNCHER; then
${build}else
${older}fi
build/program
dshctl jobs --ended
`;
      const printed = await run(`cmake${generator}`, script, { 'CMakeLists.txt': lists });
      expect(printed).toContain(PROGRAM_OUTPUT);
      expect(printed).toContain('100% tests passed');
      expect(jobs(printed)).toMatch(/cc -MD .*eight\.c/);
      expect(jobs(printed)).toMatch(/cc (?!-MD).*program\.dir/);
      expect(jobs(printed)).toContain(`${directory}/build/program`);
    });
  });

  describe('for Meson', { tags: ['meson'] }, () => {
    test('builds and tests', async () => {
      const project = `project('program', 'c')
words = ['main', 'eight', 'small', 'files', 'were', 'compiled', 'and', 'linked', 'together']
sources = []
foreach word : words
  sources += word + '.c'
endforeach
test('one', executable('program', sources))
`;
      const script = `${readRecipe('Meson').blocks.join('')}dshctl jobs --ended\n`;
      const printed = await run('meson', script, { 'meson.build': project });
      expect(printed).toMatch(/Ok: +1/);
      expect(jobs(printed)).toContain('gcc -Iprogram.p');
      expect(jobs(printed)).toContain(`${directory}/build/program`);
    });
  });

  describe('for Snakemake', { tags: ['snakemake'] }, () => {
    test('runs each job by dsh', async () => {
      const rules = `rule all:
    input: expand("{n}.out", n=range(2))
rule one:
    output: "{n}.out"
    threads: 2
    shell: "echo {wildcards.n} >{output}"
`;
      const script = `${readRecipe('Snakemake').blocks.join('')}cat *.out\ndshctl jobs --ended\n`;
      const printed = await run('snakemake', script, { Snakefile: rules });
      expect(printed).toContain('0\n1\n');
      expect(printed.match(/ sh .*snakejob/g)).toHaveLength(2);
    });
  });

  describe('for coding agents', { tags: ['python3-pytest'] }, () => {
    test('has commands that an agent can copy', async () => {
      const commands = readRecipe('Coding agents').spans.filter((span) => /^dsh -n ./.test(span));
      const printed = await run('agents', `${commands.join('\n')}\n`, projects);
      expect(commands).toHaveLength(4);
      expect(printed).toContain('1 passed');
      expect(printed).toContain('tested by npm');
      expect(printed).toContain(PROGRAM_OUTPUT);
    });
  });

  describe('for Rust', { tags: ['cargo'] }, () => {
    test('compiles without a warning', async () => {
      const [build] = readRecipe('Rust and Go').blocks;
      const printed = await run('rust', `{ ${build}} 2>&1\ndshctl jobs --ended\n`, projects);
      expect(printed).not.toContain('warning');
      expect(jobs(printed)).toContain('rustc --crate-name sample');
    });

    test('runs tests', async () => {
      const line = readRecipe('Rust and Go').blocks[2];
      const printed = await run('rust-tests', `${line}dshctl jobs --ended\n`, projects);
      expect(jobs(printed)).toContain('/rust-tests/target/debug/');
    });
  });

  describe('for Python functions', { tags: ['python3-pytest-xdist'] }, () => {
    test('gets their results', async () => {
      const files = { 'sum.py': readRecipe('Python functions').blocks[0]! };
      expect(await run('execnet', '/usr/bin/python3 sum.py', files)).toBe(
        '[499999500000, 499999500000]\n',
      );
    });
  });

  describe('for Go', { tags: ['golang-go'] }, () => {
    test('compiles', async () => {
      const [, build] = readRecipe('Rust and Go').blocks;
      const printed = await run('go', `rm *.c\n${build}dshctl jobs --ended\n`, projects);
      expect(jobs(printed)).toContain('/compile -o');
    });
  });

  for (const [requirement, tool, result, job] of spreadSuites) {
    describe(`for the tests of one project: ${tool}`, { tags: [requirement] }, () => {
      test('runs them on all machines', async () => {
        const [block] = readRecipe('Test suites').blocks;
        const line = block!.split('\n').find((each) => each.startsWith(tool))!;
        // Debian's pytest has the plugin; another one in PATH may not. Sixteen would be slow on a small machine.
        const script = `PATH=/usr/bin:$PATH\nrm *.c\n${line.replace('16*', '2*')}\ndshctl jobs --ended\n`;
        const printed = await run(`${tool}-spread`, script, projects);
        expect(printed).toContain(result);
        expect(jobs(printed)).toMatch(job);
      });
    });
  }

  for (const [requirement, command, result] of suites) {
    describe(`for test suites: ${command}`, { tags: [requirement] }, () => {
      test('runs by dsh', async () => {
        const { blocks, spans } = readRecipe('Test suites');
        expect(spans).toContain(command);
        // Go refuses a directory with C files as well.
        const script = `rm *.c\n${blocks[1]}${command}\ndshctl jobs --ended\n`;
        const printed = await run(command.replace(/\W.*/, '-suite'), script, projects);
        expect(printed).toContain(result);
        expect(printed.split('when ')[1]).toContain(` ${command}\n`);
      });
    });
  }
});

const suites = [
  ['python3-pytest', 'pytest', '1 passed'],
  ['make', 'npm test', 'tested by npm'],
  ['cargo', 'cargo test', '1 passed'],
  ['golang-go', 'go test ./...', 'ok  \tsample'],
] as const;

/** The package that has the tool, the tool, what it prints, and what runs by dsh. */
const spreadSuites = [
  ['python3-pytest-xdist', 'pytest', '1 passed', /python3 -u -c/],
  ['golang-go', 'go', 'ok  \tsample', /sample\.test /],
  ['perl', 'prove', 'All tests successful', /perl t\/sample\.t$/m],
] as const;

/** A test for each tool, all in one directory. */
const projects = {
  'test_sample.py': 'def test_sample():\n    assert True\n',
  'package.json': '{ "scripts": { "test": "echo tested by npm" } }\n',
  'Cargo.toml':
    '[package]\nname = "sample"\nversion = "0.1.0"\nedition = "2021"\n[lib]\npath = "sample.rs"\n',
  'sample.rs': '#[test]\nfn sample() {}\n',
  'go.mod': 'module sample\n',
  'sample.go': 'package sample\n',
  'sample_test.go': 'package sample\n\nimport "testing"\n\nfunc TestSample(t *testing.T) {}\n',
  't/sample.t': 'use Test::More tests => 1;\nok(1);\n',
};
