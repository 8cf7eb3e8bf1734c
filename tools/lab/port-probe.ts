/** Connects to ports from inside a network namespace, which Node.js itself cannot enter. */
import { execa } from 'execa';
import type { HostBackend } from './host-backend.ts';
import { TIMEOUT_MS } from './wait.ts';

/**
 * The time limit for connecting. A host that is still booting may drop a connection request, so
 * callers give up and try again.
 */
const CONNECT_TIMEOUT_MS = 5000;

/**
 * Returns functions that probe the TCP ports of `address`. They connect from inside the network
 * namespace of process `pid`.
 */
export function createPortProbes(
  pid: number,
  address: string,
): Pick<HostBackend, 'readPort' | 'acceptsConnections'> {
  const probe = execa({
    stdin: 'ignore',
    stripFinalNewline: false,
    killSignal: 'SIGKILL',
    reject: false,
  });
  const connect = (command: string, port: number, timeoutMs: number) => {
    const script = `${command} </dev/tcp/${address}/${port}`;
    return probe({ timeout: timeoutMs })`nsenter --target ${pid} --net bash -c ${script}`;
  };
  return {
    readPort: async (port) => (await connect('exec cat', port, TIMEOUT_MS)).stdout,
    acceptsConnections: async (port) => !(await connect(':', port, CONNECT_TIMEOUT_MS)).failed,
  };
}
