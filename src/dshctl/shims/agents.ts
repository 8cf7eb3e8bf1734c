/** `dshctl shims agents`: makes the builds and tests of coding agents wait for free CPUs. */
import { readFileSync } from 'node:fs';
import { formatSize } from '../../core/text/quantity.ts';
import { quoteForShell } from '../../core/text/shell-command.ts';
import type { NodeView } from '../../core/wire/control.ts';
import { openOwnDirectory, ownPaths } from '../../system/private-directory.ts';
import { readText } from '../../system/read-files.ts';
import { exitStatuses, failure } from '../exit-status.ts';
import { findNode, withDaemon } from '../daemon-client.ts';
import { printLines } from '../output.ts';
import { planAgentSettings } from './agent-settings.ts';
import { listPrograms } from './search-path.ts';
import { type Entry, installShims, locateShims, stablePath } from './shim-set.ts';

interface AgentOptions {
  readonly cpus?: number;
  /** In bytes. */
  readonly mem?: number;
  readonly anywhere?: boolean;
}

export async function createAgentShims(options: AgentOptions): Promise<void> {
  openOwnDirectory(ownPaths.shims());
  const root = locateShims('agents').directory;
  const directory = `${root}/bin`;
  const applySettings = planAgentSettings(root);
  const node = await withDaemon((daemon) => findNode(daemon, undefined));
  const dshOptions = chooseDshOptions(options, node);
  // A program that is not installed gets no shim, or it would seem to be installed.
  const patterns = readText(`${root}/commands`) ?? readShipped('throttled-commands');
  const throttled = new Set(patterns.match(/^\w[\w.+-]*/gm));
  const names = listPrograms(directory, (name) => throttled.has(name));
  installShims({ kind: 'agents', directory }, [
    ...listSupportFiles(root, dshOptions),
    ...names.map((name) => ({ path: `${directory}/${name}`, target: '../throttle' })),
  ]);
  printLines([
    `Builds and tests with these programs now run through dsh ${dshOptions}: ${names.join(' ')}`,
    `To choose which commands are queued, edit ${root}/commands`,
    ...applySettings(),
    `For any other agent, first run: . ${quoteForShell(`${root}/activate`)}`,
  ]);
}

/**
 * By default a build gets half of the CPUs, so that a long single-threaded test does not block all
 * other work. The wait is limited, because the command that holds the CPUs may depend on this one.
 */
function chooseDshOptions({ cpus, mem, anywhere }: AgentOptions, node: NodeView): string {
  const available = Math.ceil(node.cpus);
  if (cpus !== undefined && cpus > available && !anywhere) {
    throw failure(`--cpus ${cpus}: this machine has only ${available}`, exitStatuses.misuse);
  }
  if (mem !== undefined && mem > node.totalBytes && !anywhere) {
    const message = `--mem ${formatSize(mem)}: this machine has only ${formatSize(node.totalBytes)}`;
    throw failure(message, exitStatuses.misuse);
  }
  const half = Math.min(available, Math.max(2, Math.floor(available / 2)));
  return [
    `--fallback=local --wait=10m --cpus ${cpus ?? half}`,
    ...(mem ? [`--mem ${Math.ceil(mem / 2 ** 20)}M`] : []),
    ...(anywhere ? [] : [`-H ${node.name}`]),
  ].join(' ');
}

/** Returns the files that `packaging/shims/dsh-throttle` expects beside the directory of links. */
function listSupportFiles(root: string, dshOptions: string): readonly Entry[] {
  const bin = quoteForShell(`${root}/bin`);
  const activate = `case $PATH in ${bin}:*) ;; *) export PATH=${bin}:"$PATH" ;; esac\n`;
  return [
    // A copy, so that builds keep working if dsh is uninstalled.
    { path: `${root}/throttle`, text: readShipped('dsh-throttle'), mode: 0o755 },
    {
      path: `${root}/commands`,
      text: readShipped('throttled-commands'),
      mode: 0o644,
      isEditable: true,
    },
    { path: `${root}/options`, text: `${dshOptions}\n`, mode: 0o644 },
    { path: `${root}/activate`, text: activate, mode: 0o644 },
    // Not PREFIX/bin/dsh, which may become Debian's unrelated dsh.
    { path: `${root}/dsh`, target: stablePath('bin/launch') },
  ];
}

function readShipped(name: string): string {
  return readFileSync(stablePath(`packaging/shims/${name}`), 'utf8');
}
