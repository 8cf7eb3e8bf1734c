/** Puts a small upload into the script that installs it, which saves rsync's round trips. */
import { constants, fstatSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { orUndefined } from '../../core/result.ts';
import { openFile } from '../../os/open-file.ts';
import { sumSizes } from '../../project/files/entry.ts';
import { formatCommand } from '../node/shell-session.ts';
import type { UploadPlan } from './upload-plan.ts';

/** The limits of such an upload. Beyond them, rsync's compression and differences pay off. */
const INLINE_FILES_MAX = 16;
const INLINE_BYTES_MAX = 48 * 1024;

/**
 * Returns the lines that stage an upload, without its times.
 *
 * @returns Undefined if it needs rsync, or if a file is no longer as listed.
 */
export function formatInline(
  root: string,
  plan: UploadPlan,
  staging: string,
): string[] | undefined {
  if (!isSmall(plan)) return undefined;
  const { files } = plan;
  if (files.length === 0) return [];
  const lines = [
    formatCommand(
      'mkdir',
      '-p',
      ...new Set(files.map(({ name }) => dirname(`${staging}/${name}`))),
    ),
  ];
  const pathsByMode = new Map<string, string[]>();
  for (const { name, size } of files) {
    const file = orUndefined(() => readSmallFile(`${root}/${name}`, size));
    if (!file) return undefined;
    const path = `${staging}/${name}`;
    lines.push(formatCommand('write_file', path, toPrintfFormat(file.contents)));
    pathsByMode.getOrInsert(file.mode.toString(8), []).push(path);
  }
  const modes = [...pathsByMode].map(([mode, paths]) => formatCommand('chmod', mode, ...paths));
  return [...lines, ...modes];
}

function isSmall({ files, directories, times }: UploadPlan): boolean {
  return (
    directories.length === 0 &&
    files.length <= INLINE_FILES_MAX &&
    files.every(({ name, kind }) => kind === 'file' && times.has(name)) &&
    sumSizes(files) <= INLINE_BYTES_MAX
  );
}

/** Reads a regular file, unless it has another size. */
function readSmallFile(path: string, size: number): { contents: Buffer; mode: number } | undefined {
  using file = openFile(path, constants.O_NOFOLLOW | constants.O_NONBLOCK);
  const stats = fstatSync(file.fd);
  if (!stats.isFile() || stats.size !== size) return undefined;
  return { contents: readFileSync(file.fd), mode: stats.mode & 0o7777 };
}

/** Returns the format with which printf writes some bytes. A leading hyphen would be an option. */
function toPrintfFormat(contents: Buffer): string {
  return contents
    .toString('latin1')
    .replaceAll(
      /^-|[^\n -~]|[%'\\]/g,
      (each) => `\\${each.charCodeAt(0).toString(8).padStart(3, '0')}`,
    );
}
