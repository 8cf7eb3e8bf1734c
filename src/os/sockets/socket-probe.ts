/** Inspects Unix sockets through `dsh-files`, because Node.js lacks the system calls. */
import type { Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { startProcess } from '../processes/child-process.ts';
import { findNativeProgram } from '../native-programs.ts';

/**
 * - `peer`: the user ID at the other end of a connection.
 * - `peer-name`: the path to which the other end was bound.
 * - `bound`: for the descriptor of a socket file, 0 if a socket is bound to it, or an errno value.
 */
type Probe = 'peer' | 'peer-name' | 'bound';

const PROBE_TIMEOUT_MS = 10_000;
/** Probes run one at a time, so that a flood of connections cannot cause a flood of processes. */
let lastProbe: Promise<unknown> = Promise.resolve();

/** Returns the result of a probe, or undefined on failure. Pauses a socket. */
export function probeSocket(probe: Probe, target: Socket | number): Promise<string | undefined> {
  const result = lastProbe.then(() => runProbe(probe, target)).catch(() => undefined);
  lastProbe = result;
  return result;
}

/** Passes the target as descriptor 3, because `spawn` makes descriptors 0 to 2 blocking. */
async function runProbe(probe: Probe, target: Socket | number): Promise<string | undefined> {
  const child = await startProcess([findNativeProgram('dsh-files'), probe], {
    stdio: ['ignore', 'pipe', 'ignore', target],
    timeout: PROBE_TIMEOUT_MS,
  });
  return (await text(child.stdout!)).replace(/\n$/, '') || undefined;
}
