/**
 * Asks a daemon for a node. Its two ports print a line for each node, as
 * `core/wire/status-line.ts` describes.
 */
import { spawnSync } from 'node:child_process';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { connectDaemon } from '../system/control-client.ts';

interface Daemon {
  readonly host: string;
  /** Prints all nodes. */
  readonly statusPort: number;
  /** Prints the best node, and counts it as busier for some seconds. */
  readonly bestPort: number;
}

/**
 * Returns how the remote shell calls the node. The message of each error has one line.
 *
 * @param address of the daemon. Without it, the daemon of this machine is asked.
 * @param evaluation a shell command that chooses instead of the daemon.
 */
export async function chooseNode(address?: string, evaluation?: string): Promise<string> {
  const daemon = address === undefined ? await findDaemon() : readAddress(address);
  const port = evaluation === undefined ? daemon.bestPort : daemon.statusPort;
  const list = await ask(daemon.host, port);
  const nodes = list.split('\n').filter(Boolean).map(readLine);
  const name = evaluation === undefined ? nodes[0]?.name : evaluate(evaluation, list);
  if (name === undefined) throw new Error(`the dshd at ${daemon.host} finds no usable node`);
  const chosen = nodes.find((node) => node.name === name);
  if (chosen) return chosen.destination;
  throw new Error(`--rank printed '${name}': expected the name of a node from its input`);
}

/** A daemon that a user has started has other ports than that of the machine. */
async function findDaemon(): Promise<Daemon> {
  const link = await connectDaemon();
  if (!link) throw new Error('no dshd answers on this machine: start it, or name a host with -d');
  const { listen, statusPort, bestPort } = await link.about();
  link.close();
  return { host: listen ?? '127.0.0.1', statusPort, bestPort };
}

/** Reads `HOST`, `HOST:PORT` or `[ADDRESS]:PORT`. */
function readAddress(address: string): Daemon {
  const [, bracketed, plain, port] = /^(?:\[(.+)\]|([^:]+))(?::([0-9]{1,5}))?$/.exec(address) ?? [];
  const host = bracketed ?? plain;
  if (host === undefined) throw new Error(`--daemon ${address}: expected HOST or HOST:PORT`);
  return { host, statusPort: Number(port ?? 8181), bestPort: Number(port ?? 8282) };
}

const ANSWER_DEADLINE_MS = 5000;

async function ask(host: string, port: number): Promise<string> {
  try {
    const socket = connect(port, host);
    socket.setTimeout(ANSWER_DEADLINE_MS, () => socket.destroy(new Error('no answer')));
    return await text(socket);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const reason = `no dshd answers at ${host}, port ${port}: ${code ?? message}`;
    throw new Error(reason, { cause: error });
  }
}

function readLine(line: string): { readonly name: string; readonly destination: string } {
  const columns = line.trim().split(/\s+/);
  const [name, destination] = [columns[0]!, columns[12]];
  // ssh would take a name that starts with a dash for an option.
  if (destination && !destination.startsWith('-')) return { name, destination };
  throw new Error(`expected lines of a dshd, but got '${line.trim().slice(0, 80)}'`);
}

function evaluate(command: string, list: string): string {
  const { status, stdout } = spawnSync('/bin/sh', ['-c', command], {
    input: list,
    encoding: 'utf8',
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  if (status !== 0) throw new Error(`--rank '${command}' failed`);
  return stdout.trim();
}
