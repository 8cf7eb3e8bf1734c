/** Suggests corrections for the client's command line (`native/client/options/hints.h`). */
import type { CommandUnknownOpts } from '@commander-js/extra-typings';
import { createDsh } from '../cli/programs/dsh.ts';
import { explainUnknownNode } from '../core/cluster/cluster.ts';
import { findNearest } from '../core/text/nearest.ts';
import { listCandidates } from './completion.ts';

const classicOptions = ['--best', '--daemon', '--one-shot', '--rank'];
/**
 * Matches a duration, even a malformed one such as `5min`, but no program name such as `7z` or
 * `2to3`.
 */
const durationPattern = /^[\d.]+(?:[smhd]|$)/;

/**
 * Returns the end of dsh's error message, or an empty string if there is no hint.
 *
 * @param args The unknown option; an option and the missing program after it; the missing program
 *   and its arguments; or a comma-separated list that may have an unknown node.
 */
export async function findHint(
  mistake: 'unknown-option' | 'separated-value' | 'not-found' | 'unknown-node',
  args: readonly string[],
  dshctl: CommandUnknownOpts,
): Promise<string> {
  const [first = '', second = ''] = args;
  if (mistake === 'unknown-option') return suggestOptions(first.split('=')[0]!);
  if (mistake === 'unknown-node') return explainUnknownNames(first.split(','));
  const correction =
    mistake === 'not-found'
      ? await correctCommand(args, dshctl)
      : await joinOptionalValue(first, second);
  return correction ? `; did you mean ${correction}?` : '';
}

function suggestOptions(name: string): string {
  if (classicOptions.includes(name)) return '; only dsh-classic supports it';
  const names = [...createDsh().options.map(({ long }) => long!), '--help'];
  const completions = names.filter((each) => name !== '--' && each.startsWith(name));
  const suggestion = completions.join(' or ') || findNearest(name, names);
  return suggestion ? ` (did you mean ${suggestion}?); see dsh --help` : '';
}

/** Explains the first name that is no node. Without a daemon, a build uses no node anyway. */
async function explainUnknownNames(names: readonly string[]): Promise<string> {
  const nodes = await listCandidates('nodes');
  const unknown = names.find((name) => !nodes.includes(name));
  return nodes.length > 0 && unknown !== undefined ? explainUnknownNode(unknown, nodes) : '';
}

async function correctCommand(
  [program = '', next, ...rest]: readonly string[],
  dshctl: CommandUnknownOpts,
): Promise<string | undefined> {
  if (program === 'help') return 'dsh --help';
  const subcommands = dshctl.createHelp().visibleCommands(dshctl);
  if (subcommands.some((each) => each.name() === program)) return `dshctl ${program}`;
  if (next === undefined || next.startsWith('-') || !(await isNode(program))) return undefined;
  return `dsh -H ${program} ${next}${rest.length > 0 ? ' ...' : ''}`;
}

async function joinOptionalValue(option: string, value: string): Promise<string | undefined> {
  const isValue = option === '--wait' ? durationPattern.test(value) : await isNode(value);
  return isValue ? `${option}=${value}` : undefined;
}

async function isNode(name: string): Promise<boolean> {
  return (await listCandidates('nodes')).includes(name);
}
