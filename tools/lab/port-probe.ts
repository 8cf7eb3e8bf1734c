/** Connects to ports from inside a network namespace, which Node.js itself cannot enter. */
import { execa } from 'execa';
import type { HostBackend } from './host-backend.ts';

/**
 * Returns functions that probe the TCP ports of `address`. They connect from inside the network
 * namespace of process `pid`.
 */
export function createPortProbes(
  pid: number,
  address: string,
  timeoutMs: number,
): Pick<HostBackend, 'readPort' | 'acceptsConnections'> {
  const probe = execa({
    stdin: 'ignore',
    stripFinalNewline: false,
    timeout: timeoutMs,
    killSignal: 'SIGKILL',
    reject: false,
  });
  const connect = (command: string, port: number) =>
    probe`nsenter --target ${pid} --net bash -c ${`${command} </dev/tcp/${address}/${port}`}`;
  return {
    readPort: async (port) => (await connect('exec cat', port)).stdout,
    acceptsConnections: async (port) => !(await connect(':', port)).failed,
  };
}
