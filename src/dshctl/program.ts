/**
 * The command tree of dshctl. Help, the man page, the CLI reference and shell completion are
 * generated from this tree, so it holds only definitions. Each action handler imports its
 * implementation only when the command runs.
 */
import type { Command } from '@commander-js/extra-typings';
import { createProgram, formatExamples } from '../cli/program.ts';
import {
  defineDoctor,
  defineDown,
  defineRepair,
  defineTrust,
  defineUninstall,
  defineUp,
} from './cli/cluster.ts';
import { defineCompletion } from './cli/completion.ts';
import { defineHandover } from './cli/handover.ts';
import { defineJobs, defineKill, defineLogs, defineRerun, defineWait } from './cli/jobs.ts';
import { defineDrain, defineResume, defineStatus, defineTop } from './cli/nodes.ts';
import { defineAccept, defineUninclude } from './cli/sync.ts';

/** Returns the root command. Its actions set `process.exitCode`, or throw a one-line error. */
export function createDshctl(): Command {
  const program = createProgram('dshctl')
    .description('Set up, monitor and manage a dsh cluster.')
    .addHelpText('after', EXIT_STATUS_HELP)
    .addHelpText(
      'after',
      formatExamples(
        ['Create a cluster of the local host and two others', 'dshctl up kepler curie'],
        ['Watch its nodes and jobs', 'dshctl top'],
        ['Show the options of a command', 'dshctl jobs --help'],
      ),
    );
  for (const [heading, definitions] of Object.entries(commandGroups)) {
    program.commandsGroup(heading);
    for (const define of definitions) define(program);
  }
  return program
    .commandsGroup('Help:')
    .helpCommand('help [COMMAND]', 'print the help of a command');
}

const commandGroups = {
  'Cluster:': [defineUp, defineDown, defineTrust, defineDoctor, defineUninstall, defineRepair],
  'Nodes:': [defineStatus, defineTop, defineDrain, defineResume],
  'Jobs:': [defineJobs, defineLogs, defineWait, defineKill, defineRerun, defineHandover],
  'Copied projects (dsh --sync, --detach=NODE):': [defineAccept, defineUninclude],
  'Shell integration:': [defineCompletion],
};

const EXIT_STATUS_HELP = `
Exit status: 0 success, 1 failure, 2 usage error, 3 no local dshd.`;
