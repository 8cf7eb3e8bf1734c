/**
 * A _file report_ is a snapshot of a file's size and timestamps. The coherence barrier compares
 * reports to check that two nodes see the same version of a file. Before a command runs, the
 * `argumentFile` fields of the START frame describe each file that the arguments name, as the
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
import { createWriter } from './bytes.ts';

const REPORT_HEADER_BYTES = 27;
const REPORT_PATH_BYTES_MAX = 4000;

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
  const writer = createWriter();
  writer.u8(fileKinds[report.kind]);
  for (const value of [report.bytes, report.mtimeNs, report.ctimeNs]) {
    writer.u32(Number((value >> 32n) & LOW_32));
    writer.u32(Number(value & LOW_32));
  }
  writer.u16(report.path.byteLength);
  writer.bytes(report.path);
  return writer.finish();
}

/** Decodes concatenated reports, stopping at the first invalid one. */
export function decodeFileReports(bytes: Uint8Array): FileReport[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const reports: FileReport[] = [];
  let at = 0;
  while (at + REPORT_HEADER_BYTES <= bytes.byteLength) {
    const kind = kindNames.get(view.getUint8(at));
    const length = view.getUint16(at + 25);
    const end = at + REPORT_HEADER_BYTES + length;
    const path = bytes.subarray(at + REPORT_HEADER_BYTES, end);
    if (kind === undefined || length === 0 || length > REPORT_PATH_BYTES_MAX) break;
    if (end > bytes.byteLength || path.includes(0)) break;
    const readU64 = (offset: number): bigint => view.getBigUint64(at + offset);
    reports.push({ kind, bytes: readU64(1), mtimeNs: readU64(9), ctimeNs: readU64(17), path });
    at = end;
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

const LOW_32 = 0xffffffffn;
const kindNames = new Map<number, FileKind>(
  Object.entries(fileKinds).map(([name, number]) => [number, name as FileKind]),
);
