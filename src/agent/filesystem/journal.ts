/**
 * Parses a command's _journal_: the file server's record of the files that the command has created,
 * and of whether it has changed any others. native/fs/serve/control.c describes the format.
 */
import type { Result } from '../../core/result.ts';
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

/** The files that a command has created, or the reason why removing them would not undo it. */
export type Journal = Result<readonly CreatedFile[]>;

/** Returns the journal among the events that the file server has sent about a fenced command. */
export function parseJournal(events: readonly FileEvent[]): Journal {
  const obstacle = events.find(({ kind }) => kind === 'journal')?.message;
  if (obstacle !== '')
    return { ok: false, reason: obstacle ?? 'the file server did not report what it has changed' };
  const entries = events.filter(({ kind }) => kind === 'created');
  return { ok: true, value: entries.map(({ message }) => parseCreatedFile(message)) };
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
