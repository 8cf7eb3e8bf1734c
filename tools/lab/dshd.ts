/** The daemon of each host of a lab. */
import { daemonArguments, type HostPlace, LAB_VARIABLE } from './configuration.ts';
import type { Machine } from './host-backend.ts';
import { ports } from './network.ts';
import type { Program } from './background-program.ts';
import { builtDaemon } from './project-paths.ts';

export interface DaemonOptions {
  /** More options for a host's dshd. */
  readonly dshdOptions?: (host: string) => readonly string[];
  /** The directory that a host's dshd reads instead of /proc (`writeProcfs`); `undefined`: the real one. */
  readonly procfs?: (host: string) => string | undefined;
  /** A directory with programs that a host's dshd finds first, such as nvidia-smi. */
  readonly daemonPrograms?: (host: string) => string;
}

/** Says how to start the daemon of `host`. */
export function daemonProgram(
  labDirectory: string,
  host: HostPlace,
  machine: Machine,
  { procfs, dshdOptions, daemonPrograms }: DaemonOptions,
): Program {
  const proc = procfs?.(host.name);
  const options = [
    ...(proc === undefined ? [] : ['--path.procfs', proc]),
    ...(dshdOptions?.(host.name) ?? []),
  ];
  const first = daemonPrograms?.(host.name);
  const path = first === undefined ? {} : { PATH: `${first}:${process.env['PATH']}` };
  return {
    file: process.execPath,
    arguments: [builtDaemon(), ...daemonArguments(labDirectory, host), ...options],
    environment: { ...process.env, ...path, [LAB_VARIABLE]: labDirectory },
    log: `${host.directory}/dshd.log`,
    isReady: async () => listsNodes(await machine.readPort(ports.status), [host]),
  };
}

/** Whether the output of a status port has a line for each of `nodes`. */
export function listsNodes(table: string, nodes: readonly HostPlace[]): boolean {
  const names = namesInTable(table);
  return nodes.every(({ name }) => names.includes(name));
}

/** The first word of each line. */
export function namesInTable(table: string): readonly string[] {
  return table
    .split('\n')
    .map((line) => line.split(/\s/)[0] ?? '')
    .filter((name) => name !== '' && !name.startsWith('#'));
}
