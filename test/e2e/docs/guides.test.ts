/**
 * Runs real tools that submit commands through dsh. Recipes that the guides print run verbatim.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { writeProgram } from '../../../tools/lab/demo/program.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { readDocSection } from '../../fixtures/doc-section.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const PROGRAM_OUTPUT = 'eight small files were compiled and linked together \n';

describe('documented recipes', {
  tags: ['openssh-server', 'gcc', 'libc6-dev', 'make'],
}, () => {
  const root = createTemporaryDirectory();
  let lab: Lab;
  let directory: string;
  beforeAll(async () => {
    // With the real CPU count, the examples with --cpus would wait for concurrent tests.
    lab = await startLoopbackLab({ hosts: 2, attributes: () => 'cpus=64' });
    mkdirSync(`${root}/bin`);
    // Stubs for the example programs. Each logs its arguments.
    for (const name of ['flac', 'run-tests.sh']) {
      const text = '#!/bin/sh\ncat >/dev/null\necho "$@" >>"$LOG"\n';
      writeFileSync(`${root}/bin/${name}`, text, { mode: 0o755 });
    }
  });
  afterAll(async () => lab.close());

  /**
   * Runs a bash script in a new directory that contains the demo program, and returns its stdout.
   */
  async function run(
    name: string,
    script: string,
    files: Readonly<Record<string, string>> = {},
  ): Promise<string> {
    directory = `${root}/${name}`;
    writeProgram(directory);
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(`${directory}/${path}`), { recursive: true });
      writeFileSync(`${directory}/${path}`, text);
    }
    const environment = {
      HOME: directory,
      // A cargo installed by rustup is a proxy that needs RUSTUP_HOME to find the real one.
      RUSTUP_HOME: process.env.RUSTUP_HOME ?? `${homedir()}/.rustup`,
      LOG: `${directory}/log`,
      PATH: `${root}/bin:${projectDirectory}/bin:${lab.environment('h1').PATH}`,
    };
    const result = await lab.runFrom('h1', ['bash', '-ec', script], {
      directory,
      environment,
      timeoutMs: 200_000,
    });
    expect({ status: result.status }, result.stderr + result.stdout).toEqual({ status: 0 });
    return result.stdout;
  }

  const logged = (): readonly string[] =>
    readFileSync(`${directory}/log`, 'utf8').trim().split('\n').toSorted();

  test('make builds with dsh-make and with a CC override', async () => {
    const builds = ['dsh-make -j100\n', 'make -j16 CC="dsh gcc"\n'].map(
      (block) => `${block}./program\nrm program *.o\n`,
    );
    const printed = await run('make', builds.join(''));
    expect(printed.split(PROGRAM_OUTPUT)).toHaveLength(3);
    expect(printed).toContain('dsh gcc -O2 -c');
  });

  test('a CI runner runs the tests through dsh', async () => {
    const { blocks } = readDocSection('docs/integrations.md', 'CI runners');
    const script = blocks[0]!.replace('/tmp/', `${root}/`);
    await run(
      'ci',
      `export CI_JOB_ID=1 DSH_AGENT_IDLE=1; cp ${root}/bin/run-tests.sh .\n${script}`,
    );
    expect(logged()).toEqual(['']);
  });

  describe('batch file processing', { tags: ['parallel'] }, () => {
    test('runs one command per file', async () => {
      const files = { 'a.wav': '', 'b c.wav': '' };
      await run(
        'files',
        readDocSection('docs/integrations.md', 'Process many files').blocks.join(''),
        files,
      );
      expect(logged()).toEqual([
        '--best ./a.wav',
        '--best ./b c.wav',
        '--best a.wav',
        '--best b c.wav',
      ]);
    });
  });

  describe('ccache', { tags: ['ccache'] }, () => {
    test('sends cache misses through dsh, and recompiles everything after a compiler change', async () => {
      const build = `CCACHE_PREFIX=dsh make -j16 CC="ccache gcc"\nccache -s\n./program\nrm program *.o\n`;
      const upgrade = `mkdir new; printf '#!/bin/sh\\nexec %s "$@"\\n' $(command -v gcc) >new/gcc
chmod +x new/gcc; PATH=$PWD/new:$PATH\n`;
      const script = `export CCACHE_DIR=$PWD/.ccache\n${build}${build}${upgrade}${build}`;
      const printed = await run('ccache', script);
      expect(printed.split(PROGRAM_OUTPUT)).toHaveLength(4);
      const misses = [...printed.matchAll(/[Mm]iss(?:es)?:? +(\d+)/g)].map(([, count]) => count);
      expect([...new Set(misses)]).toEqual(['9', '18']);
    });
  });

  /** Extracts the job table from the output: the commands that ran through dsh, on any node. */
  const jobs = (printed: string): string => printed.split(/^started +job .*/m)[1] ?? '';

  describe('CMake', { tags: ['cmake', 'ninja-build'] }, () => {
    const lists = `cmake_minimum_required(VERSION 3.13)
project(program C)
file(GLOB sources *.c)
add_executable(program \${sources})
enable_testing()
add_test(NAME one COMMAND program)
`;
    test.each(['', ' -G Ninja'])('builds and tests through dsh with cmake%s', async (generator) => {
      // CMAKE_TEST_LAUNCHER needs CMake 3.29.
      const script = `launcher=$(cmake --help-variable-list | grep -x CMAKE_TEST_LAUNCHER) ||
  launcher=CMAKE_CROSSCOMPILING_EMULATOR
cmake -B build -DCMAKE_C_{COMPILER,LINKER}_LAUNCHER=dsh -D$launcher=dsh${generator}
cmake --build build -j16
ctest --test-dir build -j16
build/program
dshctl jobs --finished
`;
      const printed = await run(`cmake${generator}`, script, { 'CMakeLists.txt': lists });
      expect(printed).toContain(PROGRAM_OUTPUT);
      expect(printed).toContain('100% tests passed');
      expect(jobs(printed)).toMatch(/cc -MD .*eight\.c/);
      expect(jobs(printed)).toMatch(/cc (?!-MD).*program\.dir/);
      expect(jobs(printed)).toContain(`${directory}/build/program`);
    });
  });

  describe('Meson', { tags: ['meson'] }, () => {
    test('builds and tests through dsh', async () => {
      const project = `project('program', 'c')
words = ['main', 'eight', 'small', 'files', 'were', 'compiled', 'and', 'linked', 'together']
sources = []
foreach word : words
  sources += word + '.c'
endforeach
test('one', executable('program', sources))
`;
      const script = `CC="dsh gcc" meson setup build
meson compile -C build -j16
meson test -C build --wrapper dsh --num-processes 16
dshctl jobs --finished\n`;
      const printed = await run('meson', script, { 'meson.build': project });
      expect(printed).toMatch(/Ok: +1/);
      expect(jobs(printed)).toContain('gcc -Iprogram.p');
      expect(jobs(printed)).toContain(`${directory}/build/program`);
    });
  });

  describe('Snakemake', { tags: ['snakemake'] }, () => {
    test('runs each job through dsh', async () => {
      const rules = `rule all:
    input: expand("{n}.out", n=range(2))
rule one:
    output: "{n}.out"
    threads: 2
    shell: "echo {wildcards.n} >{output}"
`;
      const script = `${readDocSection('docs/integrations.md', 'Snakemake').blocks.join('')}cat *.out\ndshctl jobs --finished\n`;
      const printed = await run('snakemake', script, { Snakefile: rules });
      expect(printed).toContain('0\n1\n');
      expect(printed.match(/ sh .*snakejob/g)).toHaveLength(2);
    });
  });

  describe('coding agents', { tags: ['python3-pytest'] }, () => {
    test('the suggested commands run as written', async () => {
      const commands = readDocSection('docs/integrations.md', 'Coding agents').spans.filter(
        (span) => /^dsh -n ./.test(span),
      );
      const printed = await run('agents', `${commands.join('\n')}\n`, projects);
      expect(commands).toHaveLength(2);
      expect(printed).toContain('1 passed');
      expect(printed).toContain(PROGRAM_OUTPUT);
    });
  });

  describe('Rust', { tags: ['cargo'] }, () => {
    test('compiles through dsh without warnings', async () => {
      const build = 'RUSTC_WRAPPER=dsh cargo build -j16\n';
      const printed = await run('rust', `{ ${build}} 2>&1\ndshctl jobs --finished\n`, projects);
      expect(printed).not.toContain('warning');
      expect(jobs(printed)).toContain('rustc --crate-name sample');
    });

    test('runs tests through dsh', async () => {
      const line = `cargo test --config 'target."cfg(unix)".runner="dsh"'\n`;
      const printed = await run('rust-tests', `${line}dshctl jobs --finished\n`, projects);
      expect(jobs(printed)).toContain('/rust-tests/target/debug/');
    });
  });

  describe('Python functions', { tags: ['python3-pytest-xdist'] }, () => {
    test('run through dsh and return their results', async () => {
      const files = {
        'sum.py': `import execnet
workers = execnet.Group(["popen//python=dsh python3"] * 2)
print(workers.remote_exec("channel.send(sum(range(10**6)))").receive_each())`,
      };
      expect(await run('execnet', '/usr/bin/python3 sum.py', files)).toBe(
        '[499999500000, 499999500000]\n',
      );
    });
  });

  describe('Go', { tags: ['golang-go'] }, () => {
    test('compiles through dsh', async () => {
      const [build] = readDocSection('docs/builds.md', 'Compiler prefixes').blocks;
      const printed = await run('go', `rm *.c\n${build}dshctl jobs --finished\n`, projects);
      expect(jobs(printed)).toContain('/compile -o');
    });
  });

  for (const [requirement, tool, result, job] of distributedSuites) {
    describe(`distributing a test suite with ${tool}`, { tags: [requirement] }, () => {
      test('runs the tests through dsh', async () => {
        const [block] = readDocSection('docs/integrations.md', 'Test suites').blocks;
        const line = block!.split('\n').find((each) => each.startsWith(tool))!;
        // Debian's pytest has the xdist plugin, but another pytest in PATH may not. Sixteen workers
        // would be slow on a small host.
        const script = `PATH=/usr/bin:$PATH\nrm *.c\n${line.replace('16*', '2*')}\ndshctl jobs --finished\n`;
        const printed = await run(`${tool}-spread`, script, projects);
        expect(printed).toContain(result);
        expect(jobs(printed)).toMatch(job);
      });
    });
  }

  for (const [requirement, command, result] of suites) {
    describe(`offloading ${command}`, { tags: [requirement] }, () => {
      test('runs the whole suite as one job', async () => {
        const { spans } = readDocSection('docs/integrations.md', 'Test suites');
        expect(spans).toContain(`dsh ${command}`);
        // Go rejects a directory that also contains C files.
        const script = `rm *.c\ndsh ${command}\ndshctl jobs --finished\n`;
        const printed = await run(command.replace(/\W.*/, '-suite'), script, projects);
        expect(printed).toContain(result);
        expect(printed.split(/^started +job /m)[1]).toContain(` ${command}\n`);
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

/**
 * The required package, the tool, its expected output, and a pattern for the job that dsh must have
 * run.
 */
const distributedSuites = [
  ['python3-pytest-xdist', 'pytest', '1 passed', /python3 -u -c/],
  ['golang-go', 'go', 'ok  \tsample', /sample\.test /],
  ['perl', 'prove', 'All tests successful', /perl t\/sample\.t$/m],
] as const;

/** A minimal project with one test for each tool, all in one directory. */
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
