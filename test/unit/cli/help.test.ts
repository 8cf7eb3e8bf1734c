/** Tests the command-line conventions of all built programs, and snapshots every help text. */
import { machine } from 'node:os';
import { execa } from 'execa';
import { describe, expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import packageJson from '../../../package.json' with { type: 'json' };
import { renderHelp } from '../../../tools/generate/help-text.ts';
import { flattenCommands } from '../../../src/cli/command-spec.ts';
import { programs } from './programs.ts';

function pathOf(name: string): string {
  return `${projectDirectory}/${name === 'dsh' ? `dist/${machine()}` : 'bin'}/${name}`;
}

function run(name: string, ...args: string[]) {
  return execa(pathOf(name), args, { reject: false, stripFinalNewline: false });
}

function expectHelpStyle(text: string): void {
  expect(text.split('\n').filter((line) => line.length > 80)).toEqual([]);
  expect(text).toMatch(/\nExamples:\n(( {2}.*)?\n)+$/);
}

const commands = programs.flatMap(flattenCommands);

test.for(commands)(
  'the help of $path fits in 80 columns and ends with examples',
  async (command) => {
    const text = renderHelp(command);
    expectHelpStyle(text);
    await expect(text).toMatchFileSnapshot(`help/${command.path.replaceAll(' ', '-')}.txt`);
  },
);

test.for(['sbatch', 'srun', 'squeue', 'scancel', 'sacct', 'sinfo', 'scontrol'])(
  'the help of %s fits in 80 columns and ends with examples',
  async (name) => {
    const { stdout } = await execa('node', [`${projectDirectory}/dist/slurm.cjs`, name, '--help']);
    expectHelpStyle(`${stdout}\n`);
    await expect(`${stdout}\n`).toMatchFileSnapshot(`help/${name}.txt`);
  },
);

test('dsh -h prints the common options, and names the full help', async () => {
  const { stdout } = await run('dsh', '-h');
  expect(stdout).toMatch(/--gpus[^]*dsh --help/);
  expect(stdout).not.toContain('--coherence');
  await expect(stdout).toMatchFileSnapshot('help/dsh-short.txt');
});

describe.for(programs)('$name', (program) => {
  test.for(program.name === 'dsh' ? ['--help'] : ['-h', '--help'])(
    '%s prints its help',
    async (flag) => {
      const expected = { exitCode: 0, stdout: renderHelp(program), stderr: '' };
      expect(await run(program.name, flag)).toMatchObject(expected);
    },
  );

  test('--version prints its name and version', async () => {
    const stdout = `${program.name} ${packageJson.version}\n`;
    expect(await run(program.name, '--version')).toMatchObject({ exitCode: 0, stdout });
  });

  test('fails if the help cannot be written', async () => {
    const { exitCode } = await execa('sh', ['-c', '"$0" -h >/dev/full', pathOf(program.name)], {
      reject: false,
    });
    expect([1, 125]).toContain(exitCode);
  });

  test('reports an unknown option on one line that points to --help', async () => {
    const { exitCode, stdout, stderr } = await run(program.name, '--fnord\nx');
    const status = ['dshctl', 'dshd'].includes(program.name) ? 2 : 125;
    expect({ exitCode, stdout }).toEqual({ exitCode: status, stdout: '' });
    expect(stderr).toMatch(new RegExp(`^${program.name}: .*; see ${program.name} --help\n$`));
  });
});
