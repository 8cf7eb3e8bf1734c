/** Asks a node about its directories (`native/runner/directory-check.h`). */
import { encodeCommand, nothingSpecial } from '../../core/wire/command.ts';
import { encodePlaced } from '../../core/wire/launch-parameters.ts';
import { encodeFileReport } from '../../core/wire/file-report.ts';
import type { Channel } from '../transport/channel.ts';

/** A directory by its numbers, which are those of one machine. */
export interface DirectoryNumbers {
  readonly device: bigint;
  readonly inode: bigint;
}

/** What a node says of itself. */
export interface PlaceThere {
  /** The kind of processor, as uname(1) prints it. */
  readonly machine: string;
  /** Two machines have the same kernel if they are containers of one. */
  readonly bootId: string;
  /** Directories that its administrator names: commands use the node's own. */
  readonly named: readonly string[];
  /** /proc/self/mountinfo. */
  readonly mounts: string;
}

const DEADLINE_MS = 10_000;
/** An NFS client may not see a new file at once, so the node keeps looking for this long. */
const VISIBLE_MS = 250;

/**
 * Returns undefined if the node lacks the directory, or the file `mark` in it. The node removes that file.
 * Rejects if the connection is lost.
 */
export async function lookThere(
  channel: Channel,
  path: string,
  mark?: string,
): Promise<DirectoryNumbers | undefined> {
  const numbers = /^(\d+) (\d+)\n/.exec(await describe(channel, path, mark));
  return numbers ? { device: BigInt(numbers[1]!), inode: BigInt(numbers[2]!) } : undefined;
}

export async function readPlaceThere(channel: Channel): Promise<PlaceThere> {
  const [, machine = '', bootId = '', ...lines] = (await describe(channel, '/', '')).split('\n');
  return {
    machine,
    bootId,
    named: lines.filter((line) => line.startsWith('/')).map((line) => line.trimEnd()),
    mounts: lines.filter((line) => /^\d/.test(line)).join('\n'),
  };
}

/** What the node prints; empty if it sees no such directory, or no such file. */
function describe(channel: Channel, path: string, mark: string | undefined): Promise<string> {
  const file = Buffer.from(`${path}/${mark}`);
  const isThere = { kind: 'file', bytes: 0n, mtimeNs: 0n, ctimeNs: 0n, path: file } as const;
  const command = encodeCommand({
    ...nothingSpecial,
    arguments: [path, ...(mark === undefined ? [] : [mark])].map((word) => Buffer.from(word)),
    variables: [],
    directory: Buffer.from('/'),
    umask: 0o022,
    devNull: 0b101,
    timeoutMs: DEADLINE_MS,
    coherence: mark
      ? {
          limitMs: VISIBLE_MS,
          isOnNetworkOnly: false,
          directoryInode: 0,
          knownFiles: [encodeFileReport(isThere)],
        }
      : undefined,
  });
  return new Promise((resolve, reject) => {
    let output = '';
    const onLost = (): void => reject(new Error('the connection was lost'));
    const job = channel.start(encodePlaced(command, { isSearch: true }), {
      onFrame(frame) {
        if (frame.type === 'data') output += Buffer.from(frame.bytes).toString();
        if (frame.type === 'exited') resolve(frame.status === 0 ? output : '');
        else if (frame.type === 'failed' || frame.type === 'timed-out') resolve('');
        else if (frame.type === 'signalled' || frame.type === 'lost') onLost();
      },
      onCut: onLost,
    });
    if (!job) onLost();
  });
}
