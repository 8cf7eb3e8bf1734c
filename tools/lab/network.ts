/**
 * Allocates the loopback addresses of a lab (a test cluster on this system), and probes TCP ports.
 * Linux accepts all of 127.0.0.0/8 without configuration. Each lab uses one network 127.K.0.0/24,
 * and all its hosts use the same ports, as the nodes of a real cluster do.
 */
import { createSocket } from 'node:dgram';
import { connect, createServer } from 'node:net';
import { TIMEOUT_MS } from './wait.ts';

/**
 * The ports on which every host listens. dshd serves its table of nodes on `status`, and the name
 * of the best node for a job on `best`. It exchanges gossip on `udp`.
 */
export const ports = { ssh: 2222, status: 8181, best: 8282, http: 8383, udp: 8181 } as const;
/** The maximum number of hosts in a lab. */
export const HOSTS_MAX = 200;

/** A range of addresses that is reserved for one lab. */
export interface Network {
  /** Returns the address of a host. Hosts are numbered from 1. */
  address(hostNumber: number): string;
  /** Releases the reservation. Call it once no server will bind the addresses again. Idempotent. */
  release(): Promise<void>;
}

/**
 * Reserves a loopback network that no other lab uses.
 *
 * The reservation is a listening socket on 127.K.0.1. It ends with this process, so the hosts' ports
 * are checked too: a lab from `npm run lab -- up` outlives the process that started it.
 *
 * @throws If no network is free.
 */
export async function reserveLoopbackNetwork(hosts: number): Promise<Network> {
  for (let attempt = 0; attempt < NETWORK_COUNT; attempt += 1) {
    const secondOctet = 1 + ((process.pid + attempt) % NETWORK_COUNT);
    const address = (hostNumber: number): string => `127.${secondOctet}.0.${10 + hostNumber}`;
    const release = await tryListenTcp(`127.${secondOctet}.0.1`, ports.ssh);
    if (release === undefined) continue;
    const addresses = Array.from({ length: hosts }, (_, index) => address(index + 1));
    if (await areFree(addresses)) return { address, release };
    await release();
  }
  throw new Error(
    `no free network between 127.1.0.0 and 127.${NETWORK_COUNT}.0.0: is a program listening on port ` +
      `${ports.ssh}, ${ports.status}, ${ports.best} or ${ports.http} of all addresses?`,
  );
}

/** Returns whether a TCP connection to the port succeeds. */
export function acceptsConnections(address: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, address);
    socket.on('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.on('error', () => resolve(false));
  });
}

/**
 * Connects to a TCP port, and returns what the peer sends until it closes the connection or is idle
 * for `TIMEOUT_MS`.
 */
export function readPort(address: string, port: number): Promise<string> {
  return new Promise((resolve) => {
    let text = '';
    const socket = connect(port, address);
    socket.setEncoding('utf8');
    socket.setTimeout(TIMEOUT_MS, () => socket.destroy());
    socket.on('data', (chunk) => {
      text += chunk;
    });
    // An error closes the socket too; the text is then incomplete or empty.
    socket.on('error', () => {});
    socket.on('close', () => resolve(text));
  });
}

/** The number of loopback networks to choose from: 127.1.0.0 to 127.254.0.0. */
const NETWORK_COUNT = 254;

type CloseSocket = () => Promise<void>;

async function areFree(addresses: readonly string[]): Promise<boolean> {
  const attempts = addresses.flatMap((address) => [
    tryListenTcp(address, ports.ssh),
    tryListenTcp(address, ports.status),
    tryListenTcp(address, ports.best),
    tryListenTcp(address, ports.http),
    tryBindUdp(address, ports.udp),
  ]);
  const closeFunctions = (await Promise.all(attempts)).filter((close) => close !== undefined);
  await Promise.all(closeFunctions.map((close) => close()));
  return closeFunctions.length === attempts.length;
}

function tryListenTcp(address: string, port: number): Promise<CloseSocket | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    // Without `unref`, a lab that was never closed would keep this process alive.
    server.unref();
    server.on('error', (error) => handleBindError(error, resolve, reject));
    server.listen({ port, host: address, exclusive: true }, () =>
      resolve(() => new Promise((closed) => server.close(() => closed()))),
    );
  });
}

function tryBindUdp(address: string, port: number): Promise<CloseSocket | undefined> {
  return new Promise((resolve, reject) => {
    const socket = createSocket('udp4');
    socket.on('error', (error) => handleBindError(error, resolve, reject));
    socket.bind({ port, address, exclusive: true }, () =>
      resolve(() => new Promise((closed) => socket.close(() => closed()))),
    );
  });
}

function handleBindError(
  error: NodeJS.ErrnoException,
  resolve: (value: undefined) => void,
  reject: (error: Error) => void,
): void {
  if (error.code === 'EADDRINUSE') resolve(undefined);
  else reject(error);
}
