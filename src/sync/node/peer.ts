/** Reaches a node through dsh itself, so that a copy needs no login, and survives an outage. */
import { findNativeProgram } from '../../os/native-programs.ts';
import type { RsyncPeer } from '../../project/files/rsync.ts';
import type { Reporter, SyncRequest } from '../protocol.ts';
import { formatCommand } from './shell-session.ts';

/** Returns the rsync peer that reaches a request's node. */
export function createPeer(request: SyncRequest, report: Reporter): RsyncPeer {
  const { node, destination, remoteShell, clientEnvironment, leaseMs } = request;
  const options = [
    `--host=${node}`,
    `--rsh=${formatCommand(...remoteShell)}`,
    `--lease=${leaseMs / 1000}`,
  ];
  const dsh = findNativeProgram('dsh');
  const client = formatCommand(dsh, '--quiet', '--no-mount', ...options, '--sh');
  return {
    host: { name: node, destination, isLocal: false },
    env: { ...clientEnvironment, DSH_SHOW: 'internal', DSH_LOGIN: `cd / && ${client}` },
    onProgress: (text) => report('notice', `${node}: copied ${text}`),
  };
}
