/**
 * Describes how to start dshd on a host of a lab (a test cluster on this system). Also parses the
 * table of nodes that dshd serves on its status port.
 */
import { daemonArguments, type HostInfo, LAB_VARIABLE } from './configuration.ts';
import type { HostBackend } from './host-backend.ts';
import { ports } from './network.ts';
import type { ProgramSpec } from './background-program.ts';
import { builtDaemonPath } from './project-paths.ts';

/** Per-host options for dshd. */
export interface DaemonOptions {
  /** Returns extra command-line options for a host's dshd. */
  readonly dshdOptions?: (host: string) => readonly string[];
  /**
   * Returns the directory that a host's dshd reads instead of /proc (see `writeProcfs`), or
   * `undefined` for the real /proc.
   */
  readonly procfs?: (host: string) => string | undefined;
  /**
   * Returns a directory to prepend to the PATH of a host's dshd, for example for a fake nvidia-smi.
   */
  readonly extraPathDirectory?: (host: string) => string;
}

/** Returns the command line, environment and readiness check of the daemon on `host`. */
export function daemonProgramSpec(
  labDirectory: string,
  host: HostInfo,
  backend: HostBackend,
  { procfs, dshdOptions, extraPathDirectory }: DaemonOptions,
): ProgramSpec {
  const proc = procfs?.(host.name);
  const options = [
    ...(proc === undefined ? [] : ['--path.procfs', proc]),
    ...(dshdOptions?.(host.name) ?? []),
  ];
  const extraDirectory = extraPathDirectory?.(host.name);
  const pathOverride =
    extraDirectory === undefined ? {} : { PATH: `${extraDirectory}:${process.env['PATH']}` };
  return {
    file: process.execPath,
    arguments: [builtDaemonPath(), ...daemonArguments(labDirectory, host), ...options],
    environment: { ...process.env, ...pathOverride, [LAB_VARIABLE]: labDirectory },
    log: `${host.directory}/dshd.log`,
    isReady: async () => listsAllNodes(await backend.readPort(ports.status), [host]),
  };
}

/**
 * Returns whether `table`, the output of dshd's status port (8181), has a line for each of `nodes`.
 */
export function listsAllNodes(table: string, nodes: readonly HostInfo[]): boolean {
  const names = parseNodeNames(table);
  return nodes.every(({ name }) => names.includes(name));
}

/**
 * Returns the node names in `table`, the output of dshd's status port. A name is the first field of
 * each line that is not a comment.
 */
export function parseNodeNames(table: string): readonly string[] {
  return table
    .split('\n')
    .map((line) => line.split(/\s/)[0] ?? '')
    .filter((name) => name !== '' && !name.startsWith('#'));
}
