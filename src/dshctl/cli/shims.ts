/** Definitions of `dshctl shims` and its subcommands. */
import { Argument, type Command, InvalidArgumentError, Option } from '@commander-js/extra-typings';
import { formatExamples } from '../../cli/program.ts';
import { integer, sizeBytes } from '../../cli/option-values.ts';
import { CPUS_MAX } from '../../core/wire/constraints.ts';
import { shimKinds } from '../shims/kinds.ts';
import { jsonOption } from './options.ts';

export function defineShims(program: Command): void {
  const shims = program
    .command('shims')
    .summary('route compilers, builds or Slurm commands to dsh')
    .description(
      'Manage shims: links with the names of other programs, which run those programs through ' +
        'dsh when their directory comes first in PATH.\n\n' +
        'Shims keep working when dsh is upgraded. dshctl records what it creates in ' +
        '~/.local/share/dsh-shims, and never overwrites or deletes any other file.',
    )
    .helpCommand(false)
    .addHelpText(
      'after',
      formatExamples(
        ['Create shims for all compilers in PATH', 'dshctl shims compilers'],
        ['Remove them again', 'dshctl shims remove compilers'],
      ),
    );
  for (const define of [defineCompilers, defineAgents, defineSlurm, defineList, defineRemove]) {
    define(shims);
  }
}

function defineCompilers(shims: Command): void {
  shims
    .command('compilers')
    .summary('distribute a build by changing only PATH')
    .description(
      'Create shims that run compilers on the best node, like the masquerade mode of distcc. ' +
        'A shim removes its own directory from PATH, and runs the next program of its name. If ' +
        'there is none, it exits with status 127. Run this again after installing a compiler.\n\n' +
        'With ccache, set CCACHE_PREFIX=dsh instead. Behind a shim, ccache does not notice an ' +
        'upgraded compiler and returns stale objects.',
    )
    .argument(
      '[NAME...]',
      'program to add (default: the C and C++ compilers in PATH)',
      programNames,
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

function defineAgents(shims: Command): void {
  shims
    .command('agents')
    .summary('queue the builds and tests of coding agents')
    .description(
      'Create shims for make, cargo, pytest, npm and other build tools, and put them first in ' +
        'the PATH of Claude Code and Codex. Their builds and tests then wait for free CPUs. ' +
        'Other commands run directly. Run this again after installing a build tool.\n\n' +
        'To choose which commands are queued, edit ~/.local/share/dsh-shims/agents/commands.',
    )
    .option(
      '--cpus <N>',
      'reserve N CPUs per build (default: half, but at least 2)',
      integer(1, CPUS_MAX),
    )
    .option('--mem <SIZE>', 'reserve SIZE of memory per build', sizeBytes)
    .option(
      '--anywhere',
      'also run builds on other nodes\n\n' +
        'For a remote build, `localhost` is the remote node. Do not use this option if tests ' +
        'connect to a local server.',
    )
    .addHelpText(
      'after',
      formatExamples([
        'Reserve 4 CPUs and 6 GiB for each build',
        'dshctl shims agents --cpus 4 --mem 6G',
      ]),
    )
    .action(async (options) => {
      const { createAgentShims } = await import('../shims/agents.ts');
      await createAgentShims(options);
    });
}

function defineSlurm(shims: Command): void {
  shims
    .command('slurm')
    .summary("provide Slurm's commands")
    .description(
      'Create sbatch, srun, squeue, scancel, sacct, sinfo and scontrol, so that scripts and ' +
        'tools written for Slurm run their jobs through dsh. If PATH also has a real Slurm, the ' +
        'shims run that instead, unless DSH_SLURM=1. See man dsh-slurm.',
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
      'Remove shims, and for agents also their entries in the settings of Claude Code and Codex. ' +
        'Files that you have added or modified are kept.',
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
    throw new InvalidArgumentError('expected a directory that PATH can hold, without a colon');
  });
}

function programNames(name: string, previous: readonly string[] = []): readonly string[] {
  if (!name.includes('/') && !['', '.', '..', 'dsh'].includes(name)) return [...previous, name];
  throw new InvalidArgumentError(
    'expected the name of a program other than dsh, without a directory',
  );
}
