/**
 * Implements `dshctl shims agents`, which creates shims that queue the builds and tests of coding
 * agents.
 */
import { readFileSync } from 'node:fs';
import { formatSize } from '../../core/text/quantity.ts';
import { quoteForShell } from '../../core/text/shell-command.ts';
import type { NodeStatus } from '../../core/wire/control.ts';
import { verifyPrivateDirectory, privatePaths } from '../../system/private-directory.ts';
import { readText } from '../../system/read-files.ts';
import { exitStatuses, exitError } from '../exit-status.ts';
import { findNode, withDaemon } from '../daemon-client.ts';
import { printLines } from '../output.ts';
import { planCodingAgentSettings } from './agent-settings.ts';
import { listPrograms } from './search-path.ts';
import { type Entry, installShims, resolveShimLocation, stablePath } from './shim-set.ts';

interface CodingAgentShimOptions {
  readonly cpus?: number;
  /** In bytes. */
  readonly mem?: number;
  readonly anywhere?: boolean;
}

/** Creates shims for the installed build tools, and enables them in the coding agents' settings. */
export async function createCodingAgentShims(options: CodingAgentShimOptions): Promise<void> {
  verifyPrivateDirectory(privatePaths.shims());
  const root = resolveShimLocation('agents').directory;
  const directory = `${root}/bin`;
  const applySettings = planCodingAgentSettings(root);
  const node = await withDaemon((daemon) => findNode(daemon, undefined));
  const dshOptions = chooseDshOptions(options, node);
  // A program that is not installed gets no shim, because the shim would make it look installed.
  const patterns = readText(`${root}/commands`) ?? readPackagedFile('throttled-commands');
  const throttledPrograms = new Set(patterns.match(/^\w[\w.+-]*/gm));
  const names = listPrograms(directory, (name) => throttledPrograms.has(name));
  installShims({ kind: 'agents', directory }, [
    ...listSupportFiles(root, dshOptions),
    ...names.map((name) => ({ path: `${directory}/${name}`, target: '../throttle' })),
  ]);
  printLines([
    `Builds and tests with these programs now run through dsh ${dshOptions}: ${names.join(' ')}`,
    `To choose which commands are queued, edit ${root}/commands`,
    ...applySettings(),
    `For any other coding agent, first run: . ${quoteForShell(`${root}/activate`)}`,
  ]);
}

/**
 * Returns the dsh options for a build. By default a build gets half of the CPUs rather than all, so
 * that a long single-threaded test does not block all other work. The time in the queue is limited
 * to prevent a deadlock: the command that holds the CPUs may itself be waiting for the queued
 * build.
 */
function chooseDshOptions(
  { cpus, mem, anywhere }: CodingAgentShimOptions,
  node: NodeStatus,
): string {
  const localCpus = Math.ceil(node.cpus);
  if (cpus !== undefined && cpus > localCpus && !anywhere) {
    throw exitError(`--cpus ${cpus}: the local node has only ${localCpus}`, exitStatuses.usage);
  }
  if (mem !== undefined && mem > node.totalBytes && !anywhere) {
    const message = `--mem ${formatSize(mem)}: the local node has only ${formatSize(node.totalBytes)}`;
    throw exitError(message, exitStatuses.usage);
  }
  const defaultCpus = Math.min(localCpus, Math.max(2, Math.floor(localCpus / 2)));
  return [
    `--fallback=local --wait=10m --cpus ${cpus ?? defaultCpus}`,
    ...(mem ? [`--mem ${Math.ceil(mem / 2 ** 20)}M`] : []),
    ...(anywhere ? [] : [`-H ${node.name}`]),
  ].join(' ');
}

/**
 * Returns the files that belong next to the shim directory. Every shim is a link to the script
 * `throttle` (`packaging/shims/dsh-throttle`), which uses `commands`, `options` and `dsh`. The
 * script `activate` adds the shims to PATH.
 */
function listSupportFiles(root: string, dshOptions: string): readonly Entry[] {
  const bin = quoteForShell(`${root}/bin`);
  const activate = `case $PATH in ${bin}:*) ;; *) export PATH=${bin}:"$PATH" ;; esac\n`;
  return [
    // A copy, so that builds keep working if dsh is uninstalled.
    { path: `${root}/throttle`, text: readPackagedFile('dsh-throttle'), mode: 0o755 },
    {
      path: `${root}/commands`,
      text: readPackagedFile('throttled-commands'),
      mode: 0o644,
      isEditable: true,
    },
    { path: `${root}/options`, text: `${dshOptions}\n`, mode: 0o644 },
    { path: `${root}/activate`, text: activate, mode: 0o644 },
    // Do not link to PREFIX/bin/dsh, because Debian's unrelated dsh package may replace that file.
    { path: `${root}/dsh`, target: stablePath('bin/launch') },
  ];
}

/** Reads a file that is installed with dsh, in packaging/shims. */
function readPackagedFile(name: string): string {
  return readFileSync(stablePath(`packaging/shims/${name}`), 'utf8');
}
