/** Writes and removes a cluster's configuration on this host (`src/installation/membership.ts`). */
import { mkdirSync, rmdirSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname } from 'node:path';
import { listLinesExcept, mergeClusterFile, nameInLine } from '../../core/cluster/cluster-edits.ts';
import { orUndefined } from '../../core/result.ts';
import {
  type ClusterDirectories,
  isMembershipName,
  type Membership,
  membershipFormat,
  readMachineId,
} from '../../installation/membership.ts';
import { listIfExists } from '../../os/read-files.ts';
import { clusterStateFormat, readClusterState, readIfExists } from './cluster-config.ts';
import type { StartRequest } from './protocol.ts';
import { removeKnownEntries, updateFile } from '../../os/write-files.ts';

/**
 * Writes the cluster file, the key and the membership record. Returns the beginning of the summary
 * that `dshctl up` prints, such as `wrote key; `, or '' if nothing changed.
 */
export function writeClusterFiles(directories: ClusterDirectories, request: StartRequest): string {
  const { config, scope } = directories;
  const { cluster, isLocal, removedNames } = request;
  mkdirSync(`${config}/nodes`, { recursive: true, mode: scope === 'system' ? 0o755 : 0o700 });

  const handWritten = listHandWrittenLines(config);
  // The request has the local node's own file, with the changes that the user has asked for.
  const text = isLocal ? cluster.text : mergeClusterFile(cluster.text, handWritten, removedNames);
  const handWrittenNames = handWritten.map(nameInLine).filter(Boolean);
  const generatedLines = listLinesExcept(text, handWritten).filter(
    (line) => !handWrittenNames.includes(nameInLine(line)),
  );

  const isKeyChanged = updateFile(`${config}/key`, cluster.key, 0o600);
  const isTextChanged = updateFile(`${config}/cluster`, text, 0o644);
  clusterStateFormat.write(`${config}/up.json`, {
    id: cluster.id,
    port: cluster.port,
    generatedLines,
  });
  writeMembership({ ...request, config, clusterId: cluster.id });

  const written: string[] = [];
  if (isTextChanged) written.push('cluster');
  if (isKeyChanged) written.push('key');
  const kept = listLinesExcept(text, cluster.text.split('\n')).map(nameInLine).filter(Boolean);
  return (
    (written.length > 0 ? `wrote ${written.join(', ')}; ` : '') +
    (kept.length > 0 ? `kept its hand-written settings for ${kept.join(', ')}; ` : '')
  );
}

function listHandWrittenLines(config: string): readonly string[] {
  return listLinesExcept(
    readIfExists(`${config}/cluster`),
    readClusterState(config)?.generatedLines ?? [],
  );
}

/** Writes this host's membership record. */
export function writeMembership({
  config,
  name,
  clusterId,
  prefix,
  isInSlurmJob,
}: Pick<Membership, 'config' | 'name' | 'clusterId' | 'prefix' | 'isInSlurmJob'>): void {
  membershipFormat.write(`${config}/nodes/${name}`, {
    clusterId,
    hostname: hostname(),
    machineId: readMachineId(),
    prefix,
    isInSlurmJob,
  });
}

/**
 * Removes a cluster's configuration, unless a host that shares it is still a member, or the cluster
 * file has hand-written lines. Returns the path of that file in the latter case.
 */
export function removeClusterFiles(directories: ClusterDirectories): string | undefined {
  const { config, scope, isDefault } = directories;
  // A record that cannot be read still stands for a member.
  if (listIfExists(`${config}/nodes`).some(isMembershipName)) return undefined;
  if (scope === 'home' && listHandWrittenLines(config).length > 0) return `${config}/cluster`;
  removeKnownEntries(config, /^(?:nodes|cluster|key|up\.json)$/);
  if (!isDefault) {
    for (const parent of [dirname(config), dirname(dirname(config))]) {
      orUndefined(() => rmdirSync(parent));
    }
  }
  return undefined;
}
