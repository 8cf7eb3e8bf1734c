/** Generates `docs/reference/cli.md`, the reference of all commands and options. */
import { execaSync } from 'execa';
import { type CommandSpec, flattenCommands } from '../../src/cli/command-spec.ts';
import { projectDirectory } from '../lab/project-paths.ts';
import {
  descriptionOf,
  type HelpEntry,
  groupEntries,
  GENERATED_NOTICE,
  usageOf,
} from './help-text.ts';

const INTRODUCTION = `<!-- ${GENERATED_NOTICE} -->

# CLI reference

Every program prints its help and examples with \`-h\` or \`--help\`, and its version with \`--version\`. \`dsh-make\`
and \`dsh-build\` pass all options but [their own](../guide/builds.md) to the build tool, and [Slurm's commands](../guide/slurm.md) use Slurm's syntax.

- A **SIZE** is a number with the unit K, M, G or T: \`512M\`, \`1.5G\`. Units are powers of 1024, are
  case-insensitive, and may be followed by B or iB. A size must be 0 or at least 1M.
- A **DURATION** is a number of seconds, or a sequence of numbers with the units ms, s, m, h or d: \`30\`, \`1.5\`, \`2m\`,
  \`1h30m\`. The maximum is 24d.
- An optional value must be attached with an equals sign: \`--wait=5m\`. Long options cannot be abbreviated.
- Output is colored only on a terminal, and never if \`NO_COLOR\` is set.
- A usage error prints one line. The [exit status](exit-status.md) is then 2, or 125 for \`dsh\`,
  \`dsh-classic\` and \`dshexec\`, which otherwise exit with the status of their command.`;

/** Returns the complete page as Markdown, wrapped by the project's formatter. */
export function formatReference(programs: readonly CommandSpec[]): string {
  const commands = programs.flatMap(flattenCommands);
  const links = commands.map(({ path }) => `[${path}](#${path.replaceAll(' ', '-')})`);
  const blocks = [INTRODUCTION, links.join(' · '), ...commands.flatMap(formatCommand)];
  return execaSync('biome', ['format', '--stdin-file-path=cli.md'], {
    cwd: projectDirectory,
    preferLocal: true,
    input: blocks.join('\n\n'),
    stripFinalNewline: false,
  }).stdout;
}

function formatCommand(command: CommandSpec): string[] {
  return [
    `${command.path === command.name ? '##' : '###'} ${command.path}`,
    `\`\`\`text\n${usageOf(command).join('\n')}\n\`\`\``,
    ...descriptionOf(command).map(escape),
    ...[...groupEntries(command)].flatMap(([heading, entries]) => [
      `**${heading}**`,
      ...entries.map(formatEntry),
    ]),
  ];
}

function formatEntry({ term, paragraphs }: HelpEntry): string {
  return `- \`${term}\`: ${paragraphs.map(escape).join('\n\n  ')}`;
}

/** Escapes Markdown metacharacters outside code spans. */
function escape(text: string): string {
  return text.replaceAll(/(`.*?`)|[*<$[]/g, (match, code?: string) => code ?? `\\${match}`);
}
