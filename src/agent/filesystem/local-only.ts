/** Acts on the resources that keep a command local (`src/core/locality`), and explains them to the user. */
import { normalize } from 'node:path';
import { findNotablePlaceholders } from '../../core/locality/descriptors.ts';
import type { Notifier } from '../notifier.ts';
import type { JobRequest } from '../request.ts';
import { normalizePath } from '../../os/mounts/mount-table.ts';
import { type FilesystemSharing, isShared } from './mounts/shared-filesystems.ts';
import { isWithin } from '../../core/text/path.ts';

/** Returns whether placement should choose the local node. Names a path only with -v. */
export function checkLocalOnly(request: JobRequest, notifier: Notifier): boolean {
  const { only } = request;
  const { directory, runtimeFiles, namedPipes, descriptor } = request.locality;
  const path = directory ?? findUnreachable([...runtimeFiles, ...namedPipes], request);
  if (path !== undefined && request.verbosity > 0 && only.length === 0) {
    notifier.notify(`only the local node is eligible: ${path} cannot be forwarded`);
  }
  if (descriptor !== undefined && only.length === 0) {
    notifier.notifyOncePerBuild(
      `only the local node is eligible: ${explainDescriptor(descriptor)}`,
    );
  }
  return path !== undefined || descriptor !== undefined;
}

/** Returns an error message if a runner cannot provide a descriptor that the command needs. Warns of placeholders. */
export function checkDescriptors(request: JobRequest, notifier: Notifier): string | undefined {
  const { descriptor } = request.locality;
  if (descriptor !== undefined) return explainDescriptor(descriptor);
  for (const name of findNotablePlaceholders(request.descriptors)) {
    notifier.notifyOncePerBuild(explainDescriptor(name));
  }
  return undefined;
}

/** Returns an error message if a remote node lacks the program or an argument. Warns if it lacks an entry of PATH. */
export function checkCommandPaths(
  request: JobRequest,
  { notifyOnce }: Notifier,
  sharing: FilesystemSharing,
): string | undefined {
  const pipe = findUnreachable(request.locality.namedPipes, request);
  if (pipe !== undefined) {
    return `${pipe} is a named pipe, which connects only the processes of one machine; redirect it with < or >, or run the command locally`;
  }

  const file = findUnreachable(request.locality.runtimeFiles, request, sharing);
  if (file !== undefined) {
    const directory = file.startsWith('/run') ? '/run' : '/dev/shm';
    return `${file} is node-local and cannot be forwarded; use another directory, run the command locally, or pass --node-dir ${directory} to use the node's`;
  }

  const entry = request.runtimeSearchDirectory;
  if (entry !== undefined && findUnreachable([entry], request, sharing)) {
    notifyOnce(
      entry,
      `${entry} in PATH is node-local, so remote commands do not find your programs in it; move them to another directory`,
    );
  }
  return undefined;
}

function explainDescriptor(name: string): string {
  return `a remote command cannot use descriptor ${name}; open the file inside the command, or close it with ${Number.parseInt(name, 10)}>&-`;
}

/** Returns the first path that is not shared, and for which nobody has asked for the node's file. */
function findUnreachable(
  paths: readonly string[],
  request: JobRequest,
  sharing?: FilesystemSharing,
): string | undefined {
  if (paths.length === 0 || request.files !== 'mount') return undefined;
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
