/** The subcommands of dshctl, in the order of the help, and the help itself. */
import { helpText, type Option } from '../core/text/option-table.ts';
import type { Command } from './command.ts';

export interface CommandEntry {
  readonly name: string;
  /** The arguments that may follow besides options: `JOB...`, `[NODE]`, or none. */
  readonly words: string;
  /** One line of help. */
  readonly brief: string;
  /** Loads the rest of the subcommand when it is called. */
  load(): Promise<Command>;
}

export const commands: readonly CommandEntry[] = [
  {
    name: 'up',
    words: '[HOST...]',
    brief: 'make a cluster, or add hosts to it',
    load: async () => (await import('./up/command.ts')).command,
  },
  {
    name: 'down',
    words: '[HOST...]',
    brief: 'end that cluster, or take hosts out of it',
    load: async () => (await import('./up/down.ts')).command,
  },
  {
    name: 'doctor',
    words: '[NODE...]',
    brief: 'find problems in the cluster and suggest fixes',
    load: async () => (await import('./doctor/command.ts')).command,
  },
  {
    name: 'status',
    words: '',
    brief: 'show load, memory, jobs and state of all nodes',
    load: async () => (await import('./status.ts')).command,
  },
  {
    name: 'top',
    words: '',
    brief: 'show nodes and running jobs, live',
    load: async () => (await import('./top/command.ts')).command,
  },
  {
    name: 'jobs',
    words: '[JOB]',
    brief: 'list jobs, or explain why one got its node',
    load: async () => (await import('./jobs/command.ts')).command,
  },
  {
    name: 'kill',
    words: 'JOB...',
    brief: 'end jobs',
    load: async () => (await import('./jobs/kill.ts')).command,
  },
  {
    name: 'output',
    words: 'JOB...',
    brief: 'show what detached jobs have printed, or wait for their end',
    load: async () => (await import('./jobs/output.ts')).command,
  },
  {
    name: 'repeat',
    words: '[JOB...]',
    brief: 'start detached jobs again, such as all that failed',
    load: async () => (await import('./jobs/repeat.ts')).command,
  },
  {
    name: 'drain',
    words: '[NODE]',
    brief: 'stop placing jobs on a node, or start again',
    load: async () => (await import('./drain.ts')).command,
  },
  {
    name: 'gate',
    words: '',
    brief: 'make builds of coding agents wait for free CPUs',
    load: async () => (await import('./gate/command.ts')).command,
  },
];

/** Subcommands that others have replaced. */
export const replacements: ReadonlyMap<string, string> = new Map([
  ['attach', 'use dshctl output -f JOB'],
  ['completion', 'dsh installs the completion of your shell'],
  ['explain', 'use dshctl jobs JOB'],
  ['hosts', 'use dshctl status --names'],
  ['log', 'use dshctl jobs --ended'],
  ['ping', 'use dshctl doctor'],
  ['trace', 'the web page shows a timeline'],
  ['undrain', 'use dshctl drain --end'],
  ['wait', 'use dshctl output -f JOB'],
]);

export const helpOption = { name: 'help', help: 'print this help' } as const satisfies Option;

/** Must fit on a screen of 24 lines. */
export function usage(): string {
  const forms = commands.map(({ name, words }) => `${name} ${words}`.trimEnd());
  const width = Math.max(...forms.map((form) => form.length));
  const lines = commands.map(({ brief }, index) => `  ${forms[index]!.padEnd(width)}  ${brief}\n`);
  return `Usage: dshctl COMMAND [OPTION...]
First steps: dshctl up HOST... makes a cluster, and dshctl doctor checks it.

${lines.join('')}
Run dshctl COMMAND --help for its options. status, jobs and doctor take --json.
Exit status: 0 success, 1 failure, 2 wrong usage, 3 no dshd on this machine.
`;
}

export function commandUsage({ name, words, brief }: CommandEntry, command: Command): string {
  const first = `Usage: dshctl ${name} [OPTION...] ${words}`.trimEnd();
  const title = `${brief[0]!.toUpperCase()}${brief.slice(1)}.`;
  const notes = command.notes === '' ? '' : `\n${command.notes}\n`;
  return `${first}\n${title}\n\n${helpText([...command.options, helpOption])}${notes}`;
}
