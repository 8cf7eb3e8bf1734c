/** Finds and closes the connections of the user's agents on this host. */
import * as v from 'valibot';
import { findPrivateDirectory, privatePaths } from '../../installation/private-directory.ts';
import { listIfExists, readCache } from '../../os/read-files.ts';
import type { HostRoute } from '../../ssh/host-identity.ts';
import { listProcesses, stopHostProcesses } from './processes.ts';

const routeSchema = v.object({ destination: v.string(), remoteShell: v.array(v.string()) });

/**
 * Returns the IDs of the transports that the user's agents have started from this host, and whose
 * remote ends may still be running (`src/agent/transport/orphans.ts`).
 */
export function listTransports(): readonly string[] {
  const directory = findPrivateDirectory(privatePaths.persistent());
  return directory === undefined ? [] : listIfExists(`${directory}/transports`);
}

/** Returns the host of each of those transports, by ID. */
export function listTransportRoutes(): Map<string, HostRoute> {
  const routes = new Map<string, HostRoute>();
  for (const id of listTransports()) {
    const route = readCache(routeSchema, `${privatePaths.persistent()}/transports/${id}`);
    if (route) routes.set(id, route);
  }
  return routes;
}

/** Ends transports, and so their commands and mounts. Their agents then stop the remote ends. */
export async function closeTransports(ids: readonly string[]): Promise<void> {
  const localEnds = listProcesses().filter(
    ({ argv: [program = '', mode, id = ''] }) =>
      program.endsWith('/dsh-transport') && mode === 'local' && ids.includes(id),
  );
  // A local end ignores the other signals.
  await stopHostProcesses(localEnds, 'SIGKILL');
}
