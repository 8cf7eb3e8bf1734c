/**
 * Parses a command's _journal_: the file server's record of the files that the command has created
 * or replaced, and of whether it has changed any others. src/core/wire/file-server.ts describes the format.
 */
import type { Result } from '../../../core/result.ts';
import type { FileEvent } from './file-server-process.ts';

/** A name that a command has created, with the file's status after the command's last change. */
export interface CreatedFile {
  /** The absolute path, with one character for each byte, because it need not be UTF-8. */
  readonly path: string;
  readonly isDirectory: boolean;
  /** Whether this is a directory that the command has renamed, or that lies in such a directory. */
  readonly isRenamedDirectory: boolean;
  readonly device: bigint;
  readonly inode: bigint;
  readonly sizeBytes: bigint;
  readonly ctimeNs: bigint;
}

/** A regular file as it was before the command overwrote, removed, renamed or touched it. */
export interface Backup extends Pick<CreatedFile, 'path'> {
  readonly directoryDevice: bigint;
  readonly directoryInode: bigint;
  readonly mode: number;
  readonly group: number;
  readonly mtimeSeconds: number;
  readonly content: Buffer;
}

/** What a rollback removes and restores. A file that was overwritten is in both lists. */
export interface Changes {
  readonly created: readonly CreatedFile[];
  readonly backups: readonly Backup[];
}

/** A command's changes, or the reason why they cannot be undone. */
export type Journal = Result<Changes>;

/** Returns the journal among the events that the file server has sent about a fenced command. */
export function parseJournal(events: readonly FileEvent[]): Journal {
  const obstacle = events.find(({ kind }) => kind === 'journal')?.message;
  if (obstacle !== '') {
    return { ok: false, reason: obstacle ?? 'the file server did not report what it has changed' };
  }

  const entries = events.filter(({ kind }) => kind === 'created');
  const created = entries.map(({ message }) => parseCreatedFile(message));
  const backups: string[][] = [];
  for (const { kind, message } of events) {
    if (kind === 'backup') backups.push([message]);
    else if (kind === 'content') backups.at(-1)!.push(message);
  }
  return { ok: true, value: { created, backups: backups.map(parseBackup) } };
}

function parseBackup([header, ...content]: readonly string[]): Backup {
  const [device, inode, mode, group, seconds, nanoseconds, path] = header!.split(' ');
  return {
    path: Buffer.from(path!, 'hex').toString('latin1'),
    directoryDevice: BigInt(device!),
    directoryInode: BigInt(inode!),
    mode: Number.parseInt(mode!, 8),
    group: Number(group),
    mtimeSeconds: Number(seconds) + Number(nanoseconds) / 1e9,
    content: Buffer.from(content.join(''), 'hex'),
  };
}

function parseCreatedFile(text: string): CreatedFile {
  const [type, device, inode, size, ctime, path] = text.split(' ');
  return {
    path: Buffer.from(path!, 'hex').toString('latin1'),
    isDirectory: type !== 'f',
    isRenamedDirectory: type === 'r',
    device: BigInt(device!),
    inode: BigInt(inode!),
    sizeBytes: BigInt(size!),
    ctimeNs: BigInt(ctime!),
  };
}
