/**
 * Chooses the addresses of new nodes from what ssh has seen. Behind a jump host, a tunnel or NAT,
 * these may belong to another host, or to many. Such a node gets no address, and is reached by its
 * name or through an ssh tunnel.
 */
import { isIP } from 'node:net';
import type { NewNode } from '../../core/cluster/cluster-edits.ts';
import { addressesOf, type ClusterNode } from '../../core/cluster/cluster.ts';
import type { ProbedHost } from './preflight.ts';

/** Matches loopback and link-local addresses. */
const hostScopedPattern = /^(?:127\.|169\.254\.|::1$|fe[89ab].:)/i;

/**
 * Returns a cluster file entry for each host. A remote host gets the address at which its sshd was
 * reached. The local host gets the address from which one of those connections came.
 *
 * @param listed The nodes that the cluster file already has.
 * @param localAddresses The addresses of the local host's interfaces.
 */
export function assignAddresses(
  hosts: readonly Pick<ProbedHost, 'host' | 'sshConnection'>[],
  listed: readonly ClusterNode[],
  localAddresses: readonly string[],
): readonly NewNode[] {
  const isUsable = (address = ''): boolean =>
    isIP(address) !== 0 &&
    !hostScopedPattern.test(address) &&
    !listed.flatMap(addressesOf).includes(address);
  const connections = hosts.map(({ host, sshConnection }) =>
    host.isLocal ? [] : sshConnection.split(' '),
  );
  const targets = connections.map((fields) => fields[2]);
  const [source] =
    connections.find(([each = '']) => localAddresses.includes(each) && isUsable(each)) ?? [];
  return hosts.map(({ host: { name, destination, isLocal } }, index) => {
    const target = targets[index];
    const isUnique = [...targets, ...localAddresses].filter((each) => each === target).length === 1;
    return {
      name,
      destination,
      address: isLocal ? source : isUnique && isUsable(target) ? target : undefined,
    };
  });
}
