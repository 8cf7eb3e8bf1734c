/**
 * The list of what a lab has started, in DIRECTORY/lab.json. It is written whenever a process is
 * added, so that another program can end the lab, or this one after a failed start.
 */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import type { HostPlace } from './configuration.ts';
import type { ProcessIdentity } from './process-table.ts';

/**
 * `session`: connections that remain after their sshd alone was killed. `machine` and `wire` hold
 * the namespaces of a netns lab: each host's own, and the one that joins them.
 */
export type ProgramName = 'sshd' | 'dshd' | 'session' | 'machine' | 'wire';

export interface RecordedProcess extends ProcessIdentity {
  readonly host: string;
  readonly program: ProgramName;
}

export interface LabRecord {
  readonly hosts: readonly HostPlace[];
  readonly remoteShell: string;
  readonly processes: readonly RecordedProcess[];
}

/** The record of the lab in `directory`; `undefined` if there is none. */
export function readRecord(directory: string): LabRecord | undefined {
  try {
    return JSON.parse(readFileSync(recordFile(directory), 'utf8')) as LabRecord;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

export function writeRecord(directory: string, record: LabRecord): void {
  const file = recordFile(directory);
  writeFileSync(`${file}.new`, `${JSON.stringify(record, null, 2)}\n`);
  renameSync(`${file}.new`, file);
}

function recordFile(directory: string): string {
  return `${directory}/lab.json`;
}
