/**
 * Reads and writes the state file of a lab (a test cluster on this system): `lab.json` in the
 * lab's directory. The file lists the lab's hosts and processes. It is rewritten whenever a process
 * is added, so that any process can destroy the lab, even after a failed start.
 */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import type { HostInfo } from './configuration.ts';
import type { ProcessIdentity } from './process-table.ts';

/**
 * The purpose of a recorded process. A `session` is an ssh session that outlived its listening
 * sshd. A `host` process keeps the namespaces or the User-Mode Linux kernel of one host alive. The
 * `bridge` process keeps alive the network namespace that connects the hosts.
 */
export type ProcessRole = 'sshd' | 'dshd' | 'session' | 'host' | 'bridge';

/** A process that the lab started. */
export interface RecordedProcess extends ProcessIdentity {
  readonly host: string;
  readonly role: ProcessRole;
}

/** The contents of the state file. */
export interface LabState {
  readonly hosts: readonly HostInfo[];
  /** The command that dsh uses to reach the lab's hosts, such as `ssh -F FILE`. */
  readonly remoteShell: string;
  readonly processes: readonly RecordedProcess[];
  /** The process of `watchdog.ts`, unless the lab is persistent. */
  readonly watchdog?: ProcessIdentity | undefined;
}

/** Reads the state of the lab in `directory`, or returns `undefined` if no lab exists. */
export function readLabState(directory: string): LabState | undefined {
  try {
    return JSON.parse(readFileSync(stateFile(directory), 'utf8')) as LabState;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/** Replaces the state file atomically. */
export function writeLabState(directory: string, state: LabState): void {
  const file = stateFile(directory);
  writeFileSync(`${file}.new`, `${JSON.stringify(state, null, 2)}\n`);
  renameSync(`${file}.new`, file);
}

function stateFile(directory: string): string {
  return `${directory}/lab.json`;
}
