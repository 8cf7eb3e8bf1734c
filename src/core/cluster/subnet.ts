/** Relates the cluster file's broadcast address to the local network interfaces. */

/** An IPv4 address of a network interface. Both fields are in dotted decimal notation. */
interface InterfaceAddress {
  readonly address: string;
  readonly netmask: string;
}

/**
 * Returns the addresses from which the daemon may send in the subnet of `broadcast`. The result is
 * empty if the daemon is not in that subnet.
 *
 * @param boundAddress The address of the daemon's socket, unless that listens on all addresses.
 */
export function findSubnetAddresses(
  broadcast: string,
  interfaces: readonly InterfaceAddress[],
  boundAddress: string | undefined,
): readonly string[] {
  const isInSubnet = ({ address, netmask }: InterfaceAddress): boolean =>
    (toBits(address) | ~toBits(netmask)) === toBits(broadcast);
  const addresses = interfaces
    .filter(isInSubnet)
    .map(({ address, netmask }) => ({ address: boundAddress ?? address, netmask }))
    .filter(isInSubnet)
    .map(({ address }) => address);
  return [...new Set(addresses)];
}

function toBits(address: string): number {
  return address.split('.').reduce((bits, octet) => (bits << 8) | Number(octet), 0);
}
