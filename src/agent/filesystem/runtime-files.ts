/**
 * Keeps a command from using a node's /run or /dev/shm in place of the caller's. The client finds the
 * paths (`native/client/request/runtime-files.h`).
 */
import { normalize } from 'node:path';
import type { Invocation } from '../invocation.ts';
import type { JobRequest } from '../request.ts';
import { isWithin, normalizePath } from './mount-table.ts';
import { type FilesystemSharing, isShared } from './shared-filesystems.ts';

/** Returns a file in the caller's /run or /dev/shm that the command names, so that it should run locally. */
export function findRuntimeFile(request: JobRequest): string | undefined {
  return findUnreachable(request.runtimeFiles, request);
}

/** Returns an error message if a node lacks such a file. Warns if the command's children might miss a program there. */
export function checkRuntimeFiles(
  invocation: Invocation,
  sharing: FilesystemSharing,
): string | undefined {
  const { request } = invocation;
  const file = findUnreachable(request.runtimeFiles, request, sharing);
  if (file !== undefined) {
    const directory = file.startsWith('/run') ? '/run' : '/dev/shm';
    return `${file} is node-local and cannot be forwarded; use another directory, run the command locally, or pass --node-dir ${directory} to use the node's`;
  }
  const program = findUnreachable(request.shadowingPrograms, request, sharing);
  if (program === undefined) return undefined;
  invocation.notifyOnce(
    program,
    `${program} is node-local, so remote commands find another program of that name in PATH; move it to another directory`,
  );
  return undefined;
}

/** Returns the first path that is not shared, and for which nobody has asked for the node's file. */
function findUnreachable(
  paths: readonly string[] | undefined,
  request: JobRequest,
  sharing?: FilesystemSharing,
): string | undefined {
  if (!paths || request.skipsMount) return undefined;
  const nodeDirectories = [...request.nodeDirectories, ...(sharing?.nodeDirectories ?? [])]
    .filter((path) => path !== '/')
    .map(normalizePath);
  return paths
    .map(normalize)
    .find(
      (path) =>
        !(sharing && isShared(sharing, path)) &&
        !nodeDirectories.some((each) => isWithin(path, each)),
    );
}
