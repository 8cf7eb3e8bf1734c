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
  const isUsable = (address: string): boolean =>
    isIP(address) !== 0 &&
    !hostScopedPattern.test(address) &&
    !listed.flatMap(addressesOf).includes(address);
  const connections = hosts
    .filter(({ host }) => !host.isLocal)
    .map(({ sshConnection }) => parseSshConnection(sshConnection));
  const localAddress = connections
    .map(({ source }) => source)
    .find((source) => localAddresses.includes(source) && isUsable(source));
  const seenAddresses = [...connections.map(({ target }) => target), ...localAddresses];

  return hosts.map(({ host: { name, destination, isLocal }, sshConnection }) => {
    if (isLocal) return { name, destination, address: localAddress };
    const { target } = parseSshConnection(sshConnection);
    const isUnique = seenAddresses.filter((each) => each === target).length === 1;
    return { name, destination, address: isUnique && isUsable(target) ? target : undefined };
  });
}

/** Returns the addresses of ssh and sshd in $SSH_CONNECTION. They are empty if it is unset. */
function parseSshConnection(text: string): { source: string; target: string } {
  const [source = '', , target = ''] = text.split(' ');
  return { source, target };
}
