/** Runs steps on many hosts concurrently, shows each host's progress, and collects the failures. */
import pMap from 'p-map';
import { cleanText } from '../../core/text/clean-text.ts';
import { startSpinner } from '../../cli/progress.ts';
import { CONNECTIONS_MAX } from '../../ssh/remote-shell.ts';
import type { Host } from '../../ssh/remote-command.ts';

const ROWS_DEFAULT = 24;

/** The outcome of a command for one host. */
export interface HostResult {
  readonly name: string;
  /** Whether all steps succeeded. */
  readonly isDone: boolean;
  /** What was done, or why it failed. */
  readonly text: string;
}

/** Runs a step on the hosts of `items`. Returns the results of those on which it did not throw. */
export type RunStep = <Item extends { readonly host: Host }, Out>(
  title: string,
  items: readonly Item[],
  work: (item: Item) => Promise<Out>,
) => Promise<readonly Out[]>;

/** Returns the results of `runSteps`, followed by one for each step that has failed. */
export async function withHostSteps(
  hosts: readonly Host[],
  runSteps: (runStep: RunStep) => Promise<readonly HostResult[]>,
): Promise<readonly HostResult[]> {
  const failures: HostResult[] = [];
  const progress = new Map(hosts.map((host) => [host, 'connecting']));
  const spinner = await startSpinner(formatProgress(progress));

  function show(host: Host, text: string): void {
    progress.set(host, text);
    if (spinner) spinner.text = formatProgress(progress);
  }

  const runStep: RunStep = async (title, items, work) => {
    async function runOne(item: (typeof items)[number]) {
      show(item.host, `${title}...`);
      try {
        const result = await work(item);
        show(item.host, `${title}: done`);
        return [result];
      } catch (error) {
        show(item.host, `${title}: FAILED`);
        failures.push({ name: item.host.name, isDone: false, text: (error as Error).message });
        return [];
      }
    }
    return (await pMap(items, runOne, { concurrency: CONNECTIONS_MAX })).flat();
  };

  try {
    const results = await runSteps(runStep);
    return [...results, ...failures];
  } finally {
    spinner?.stop();
  }
}

/**
 * Formats the progress of each host. Lines that have scrolled away cannot be redrawn, so a large
 * cluster shows only its busy hosts.
 */
function formatProgress(progress: ReadonlyMap<Host, string>): string {
  const rowsMax = Math.max(1, (process.stderr.rows || ROWS_DEFAULT) - 2);
  const rows = [...progress].map(([{ name }, text]) => ({ name, text, isDone: true }));
  const shown = rows.length > rowsMax ? rows.filter(({ text }) => text.endsWith('...')) : rows;
  return formatResults(shown.slice(0, rowsMax)).trimEnd().replaceAll('\n', '\n  ');
}

/**
 * Formats one line per host. The lines may quote the output of other hosts, so they are sanitized.
 */
export function formatResults(results: readonly HostResult[]): string {
  const width = Math.max(...results.map(({ name }) => name.length));
  const lines = results.map(({ name, isDone, text }) => {
    const line = `${name.padEnd(width)}  ${isDone ? '' : 'FAILED: '}${text}`;
    return `${cleanText(line, Infinity)}\n`;
  });
  return lines.join('');
}
