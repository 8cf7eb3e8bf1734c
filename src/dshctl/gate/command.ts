/** `dshctl gate`: makes builds and tests of coding agents wait for free CPUs, or undoes that. */
import { CPUS_MAX } from '../../core/wire/control-request.ts';
import type { NodeView } from '../../core/wire/control.ts';
import { openOwnDirectory, ownPaths } from '../../node/own-directory.ts';
import { exitStatuses, failure } from '../command.ts';
import { findNode, withDaemon } from '../daemon.ts';
import { printLines } from '../output.ts';
import { removeLinks, writeLinks } from './links.ts';
import { planTools } from './tools.ts';

export async function gate(values: Choices & { readonly remove?: boolean }): Promise<number> {
  const folder = ownPaths.gate();
  openOwnDirectory(folder);
  const changeTools = planTools(folder, values.remove ?? false);
  if (values.remove) {
    printLines([...changeTools(), removeLinks(folder)]);
    return exitStatuses.done;
  }
  const options = chooseOptions(values, await withDaemon((daemon) => findNode(daemon, undefined)));
  const names = writeLinks(folder, options);
  printLines([
    `The gate runs builds and tests by dsh ${options}: ${names.join(' ')}`,
    `${folder}/commands says which ones.`,
    ...changeTools(),
    `Start any other agent after: . ${folder}/enter`,
  ]);
  return exitStatuses.done;
}

interface Choices {
  readonly cpus?: string;
  readonly mem?: string;
  readonly anywhere?: boolean;
}

/**
 * With half of the CPUs, a long test that uses only one does not stop all other work. The wait has a limit, since the command
 * that holds them may wait for this one.
 */
function chooseOptions({ cpus, mem, anywhere }: Choices, node: NodeView): string {
  const all = Math.ceil(node.cpus);
  const most = anywhere ? CPUS_MAX : all;
  if (cpus !== undefined && !(/^[1-9]\d*$/.test(cpus) && Number(cpus) <= most)) {
    throw failure(`--cpus ${cpus}: expected a number from 1 to ${most}`, exitStatuses.misuse);
  }
  if (mem !== undefined && !/^[1-9]\d{0,5}[MGT]$/.test(mem)) {
    throw failure(`--mem ${mem}: expected a size such as 512M or 4G`, exitStatuses.misuse);
  }
  return [
    `--or-here --wait=10m --cpus ${cpus ?? Math.min(all, Math.max(2, Math.floor(all / 2)))}`,
    ...(mem === undefined ? [] : [`--mem ${mem}`]),
    ...(anywhere ? [] : [`-H ${node.name}`]),
  ].join(' ');
}
