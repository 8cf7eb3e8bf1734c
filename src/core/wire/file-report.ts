/**
 * A _file report_ is a snapshot of a file's size and timestamps. The coherence barrier compares
 * reports to check that two nodes see the same version of a file. Before a command runs, the
 * `argumentFiles` fields of the START frame describe each file that the arguments name, as the
 * client sees it. Afterward, the CHANGED frame describes each file that the command changed, as the
 * remote node sees it. A report has these fields:
 *
 *     kind    1 byte: a number from `fileKinds`
 *     bytes   8 bytes, big endian: the file's size
 *     mtime   8 bytes: nanoseconds since 1970
 *     ctime   8 bytes: nanoseconds since 1970 by the NFS server's clock. Users cannot set a ctime
 *             back. For an absent file, this is the ctime of the directory that was searched
 *     length  2 bytes: the size of the path, at most REPORT_PATH_BYTES_MAX
 *     path    absolute, or relative to the command's working directory
 *
 * A CHANGED frame holds any number of complete reports. The kind `absent` means that the file is
 * gone, and `directory` means that the path is a directory. `subtree-changed` means that too many
 * files below the path changed to list them. `unknown` means that the changes are not known,
 * because the filesystem did not respond.
 *
 * A `newest-ctime` report describes no file. It is a reading of the NFS server's clock, taken from
 * the ctime of the last file that the command created or wrote. The runner sends this report only
 * on NFS, in a separate frame. The agent uses the reading to detect clock skew.
 */
import { createReader, createWriter } from './bytes.ts';
import type { RecordLayout } from './field-list.ts';

/** The part of a report before its path. */
export const reportHeader = {
  name: 'reportHeader',
  members: { kind: 1, bytes: 8, mtimeNs: 8, ctimeNs: 8, pathLength: 2 },
} as const satisfies RecordLayout;
type HeaderMember = keyof typeof reportHeader.members;
const headerMembers = Object.entries(reportHeader.members) as [HeaderMember, number][];
/**
 * The longest path in a report. A whole report must fit into one message from a command's
 * supervisor to the runner.
 */
export const REPORT_PATH_BYTES_MAX = 4000;

/** The kinds of file report, with their numbers on the wire. */
export const fileKinds = {
  absent: 0,
  file: 1,
  directory: 2,
  'subtree-changed': 3,
  unknown: 4,
  'newest-ctime': 5,
} as const;
/** What a file report says about its path. */
export type FileKind = keyof typeof fileKinds;

/** The version of a file as one node sees it. */
export interface FileReport {
  readonly kind: FileKind;
  readonly bytes: bigint;
  readonly mtimeNs: bigint;
  readonly ctimeNs: bigint;
  readonly path: Uint8Array;
}

/** Encodes one report. Reports can be concatenated. */
export function encodeFileReport(report: FileReport): Uint8Array {
  const { path } = report;
  const header = { ...report, kind: fileKinds[report.kind], pathLength: path.byteLength };
  const writer = createWriter();
  for (const [name, size] of headerMembers) {
    for (let bits = 8 * (size - 1); bits >= 0; bits -= 8) {
      writer.u8(Number(BigInt.asUintN(8, BigInt(header[name]) >> BigInt(bits))));
    }
  }
  writer.bytes(path);
  return writer.finish();
}

/** Decodes concatenated reports, stopping at the first invalid one. */
export function decodeFileReports(bytes: Uint8Array): FileReport[] {
  const reports: FileReport[] = [];
  const reader = createReader(bytes);
  while (reader.hasMore()) {
    const header = {} as Record<HeaderMember, bigint>;
    for (const [name, size] of headerMembers) {
      header[name] = reader.bytes(size).reduce((value, byte) => (value << 8n) | BigInt(byte), 0n);
    }
    const { pathLength, ...attributes } = header;
    const kind = kindNames.get(Number(header.kind));
    // The path of a truncated report is empty.
    const path = reader.bytes(Number(pathLength));
    const isPathValid =
      path.length > 0 && path.length <= REPORT_PATH_BYTES_MAX && !path.includes(0);
    if (!kind || !isPathValid) break;
    reports.push({ ...attributes, kind, path });
  }
  return reports;
}

/**
 * Returns the time of the `newest-ctime` report in a CHANGED payload, in milliseconds since 1970,
 * or undefined if the payload describes files.
 */
export function readNewestCtimeMs(bytes: Uint8Array): number | undefined {
  if (bytes[0] !== fileKinds['newest-ctime']) return undefined;
  const [report] = decodeFileReports(bytes);
  return report && Number(report.ctimeNs / 1_000_000n);
}

const kindNames = new Map<number, FileKind>(
  Object.entries(fileKinds).map(([name, number]) => [number, name as FileKind]),
);
