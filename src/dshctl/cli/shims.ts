/** Defines `dshctl shims` and its subcommands. */
import { Argument, type Command, InvalidArgumentError, Option } from '@commander-js/extra-typings';
import { formatExamples } from '../../cli/program.ts';
import { integer, sizeBytes } from '../../cli/option-values.ts';
import { CPUS_MAX } from '../../core/wire/constraints.ts';
import { shimKinds } from '../shims/kinds.ts';
import { jsonOption } from './options.ts';

/** Adds `dshctl shims` and its subcommands to the program. */
export function defineShims(program: Command): void {
  const shims = program
    .command('shims')
    .summary('route compilers, builds or Slurm commands to dsh')
    .description(
      "Manage shims. A shim is a symbolic link that is named after another program. If the shim's " +
        'directory comes first in PATH, calls to that program go through dsh.\n\n' +
        'Shims keep working when dsh is upgraded. In ~/.local/share/dsh-shims, dshctl records ' +
        'which files it has created. It never overwrites or deletes any other file.',
    )
    .helpCommand(false)
    .addHelpText(
      'after',
      formatExamples(
        ['Create shims for all compilers in PATH', 'dshctl shims compilers'],
        ['Remove them again', 'dshctl shims remove compilers'],
      ),
    );
  for (const define of [
    defineCompilers,
    defineCodingAgents,
    defineSlurm,
    defineList,
    defineRemove,
  ]) {
    define(shims);
  }
}

function defineCompilers(shims: Command): void {
  shims
    .command('compilers')
    .summary('distribute a build by changing only PATH')
    .description(
      'Create shims that run compilers on the best node, like the masquerade mode of distcc. ' +
        'A shim such as gcc removes its own directory from PATH, and then runs the real gcc ' +
        'through dsh. If PATH has no real gcc, the shim exits with status 127. Run this command ' +
        'again after installing a compiler.\n\n' +
        'In front of a shim, ccache notices compiler upgrades, but runs the preprocessor for each ' +
        'cache hit. CCACHE_PREFIX=dsh without shims is faster.',
    )
    .argument(
      '[NAME...]',
      'program to create a shim for (default: the C and C++ compilers in PATH)',
      collectProgramNames,
    )
    .addOption(directoryOption('compilers'))
    .addHelpText(
      'after',
      formatExamples(
        ['Create the shims', 'dshctl shims compilers'],
        ['Build with them', 'PATH=~/.local/share/dsh-shims/compilers:$PATH make -j16'],
        [
          'Run whole test suites remotely',
          'dshctl shims compilers --dir ~/.dsh-tests pytest cargo',
        ],
      ),
    )
    .action(async (names = [], { dir }) => {
      const { createCompilerShims } = await import('../shims/compilers.ts');
      createCompilerShims(names, dir);
    });
}

function defineCodingAgents(shims: Command): void {
  shims
    .command('agents')
    .summary('queue the builds and tests of coding agents')
    .description(
      'Create shims for make, cargo, pytest, npm and other build tools, and put them first in ' +
        'the PATH of the coding agents Claude Code and Codex. When a coding agent starts a build ' +
        'or a test, dsh queues that command until CPUs are free. Other commands run directly. Run ' +
        'dshctl shims agents again after installing a build tool.\n\n' +
        'To choose which commands are queued, edit ~/.local/share/dsh-shims/agents/commands.',
    )
    .option(
      '--cpus <N>',
      'reserve N CPUs per build (default: half of the local CPUs, but at least 2)',
      integer(1, CPUS_MAX),
    )
    .option('--mem <SIZE>', 'reserve SIZE of memory per build', sizeBytes)
    .option(
      '--anywhere',
      'also run builds on other nodes\n\n' +
        '`DSH_LOCALHOST` selects which local servers a remote build can reach; see `man dsh`.',
    )
    .addHelpText(
      'after',
      formatExamples([
        'Reserve 4 CPUs and 6 GiB for each build',
        'dshctl shims agents --cpus 4 --mem 6G',
      ]),
    )
    .action(async (options) => {
      const { createCodingAgentShims } = await import('../shims/agents.ts');
      await createCodingAgentShims(options);
    });
}

function defineSlurm(shims: Command): void {
  shims
    .command('slurm')
    .summary("provide Slurm's commands")
    .description(
      'Create shims for sbatch, srun, squeue, scancel, sacct, sinfo and scontrol, so that ' +
        'scripts and tools written for Slurm run their jobs through dsh. If the real Slurm ' +
        'commands are also in PATH, the shims run those, unless you set DSH_SLURM=1. ' +
        'See man dsh-slurm.',
    )
    .addOption(directoryOption('slurm'))
    .addHelpText(
      'after',
      formatExamples(
        ['Create the shims', 'dshctl shims slurm'],
        ['Use them in this shell', 'export PATH=~/.local/share/dsh-shims/slurm:$PATH'],
      ),
    )
    .action(async ({ dir }) => {
      const { createSlurmShims } = await import('../shims/slurm.ts');
      createSlurmShims(dir);
    });
}

function defineList(shims: Command): void {
  shims
    .command('list')
    .summary('list the shims that you have created')
    .description('List each directory of shims that you have created, with its commands.')
    .addOption(jsonOption('{"shims": [{"kind": ..., "directory": ..., "commands": [...]}]}'))
    .addHelpText('after', formatExamples(['List all shims', 'dshctl shims list']))
    .action(async (options) => {
      const { listShims } = await import('../shims/list.ts');
      process.exitCode = listShims(options);
    });
}

function defineRemove(shims: Command): void {
  shims
    .command('remove')
    .summary('remove shims')
    .description(
      'Remove shims. Removing the shims for coding agents also removes their entries from the ' +
        'Claude Code and Codex settings. Files that you have added or modified are kept.',
    )
    .addArgument(new Argument('[KIND...]', 'kind of shims to remove').choices(shimKinds))
    .option('--dir <DIR>', 'remove only the shims in DIR')
    .addOption(new Option('--all', 'remove all shims').conflicts('dir'))
    .addHelpText(
      'after',
      formatExamples(
        ['Stop queueing the builds of coding agents', 'dshctl shims remove agents'],
        ['Remove one directory of shims', 'dshctl shims remove --dir ~/.dsh-tests'],
      ),
    )
    .action(async (kinds, { dir, all = false }, command) => {
      if (all === (kinds.length > 0 || dir !== undefined)) {
        command.error('expected either KIND, --dir DIR or --all');
      }
      const { removeShims } = await import('../shims/remove.ts');
      process.exitCode = removeShims(kinds.length > 0 ? kinds : shimKinds, dir);
    });
}

function directoryOption(kind: string) {
  return new Option(
    '--dir <DIR>',
    `create the shims in DIR (default: ~/.local/share/dsh-shims/${kind})`,
  ).argParser((text) => {
    if (text !== '' && !text.includes(':')) return text;
    throw new InvalidArgumentError('expected a directory without a colon, for use in PATH');
  });
}

function collectProgramNames(name: string, previous: readonly string[] = []): readonly string[] {
  if (!name.includes('/') && !['', '.', '..', 'dsh'].includes(name)) return [...previous, name];
  throw new InvalidArgumentError(
    'expected the name of a program other than dsh, without a directory',
  );
}
