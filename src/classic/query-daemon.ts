/**
 * Requests a node from a daemon over one of its two plain-text TCP ports. On either port, the
 * daemon writes one line per node, in the format of `core/wire/status-line.ts`.
 */
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { runProcessSync } from '../os/processes/child-process.ts';
import { connectDaemon } from '../clients/daemon/control-client.ts';

const DEFAULT_STATUS_PORT = 8181;
const DEFAULT_BEST_PORT = 8282;
/** The index of the ssh destination among the columns of a status line. */
const DESTINATION_COLUMN = 12;

interface DaemonAddress {
  readonly host: string;
  /** The port on which the daemon lists all nodes. */
  readonly statusPort: number;
  /**
   * The port on which the daemon reports only the best node. The daemon then counts one more job on
   * that node for a few seconds, so that concurrent requests get different nodes.
   */
  readonly bestPort: number;
}

/**
 * Chooses a node and returns its destination for the remote shell.
 *
 * @param address The daemon's `HOST[:PORT]`. Defaults to the local daemon.
 * @param rankCommand A shell command that chooses the node in place of the daemon. The command
 *   reads the node list on stdin and prints a node's name.
 * @throws A one-line error if the daemon is unreachable or no node is chosen.
 */
export async function chooseNode(address?: string, rankCommand?: string): Promise<string> {
  const daemon = address === undefined ? await findLocalDaemon() : parseAddress(address);
  const port = rankCommand === undefined ? daemon.bestPort : daemon.statusPort;
  const statusText = await readFromPort(daemon.host, port);
  const nodes = statusText.split('\n').filter(Boolean).map(parseStatusLine);

  const name = rankCommand === undefined ? nodes[0]?.name : runRankCommand(rankCommand, statusText);
  if (name === undefined) throw new Error(`the dshd at ${daemon.host} found no usable node`);
  const chosen = nodes.find((node) => node.name === name);
  if (chosen) return chosen.destination;
  throw new Error(`--rank printed '${name}': expected the name of a node from its input`);
}

/**
 * Queries the local daemon for its ports, because a single-user cluster does not use the default
 * ports.
 */
async function findLocalDaemon(): Promise<DaemonAddress> {
  const link = await connectDaemon();
  if (!link) {
    throw new Error('dshd is not running on the local node; start it, or name a host with -d');
  }
  const { listen, statusPort, bestPort } = await link.about();
  link.close();
  return { host: listen ?? '127.0.0.1', statusPort, bestPort };
}

/** Parses `HOST`, `HOST:PORT` or `[ADDRESS]:PORT`. */
function parseAddress(address: string): DaemonAddress {
  const [, bracketed, plain, port] = /^(?:\[(.+)\]|([^:]+))(?::([0-9]{1,5}))?$/.exec(address) ?? [];
  const host = bracketed ?? plain;
  if (host === undefined) throw new Error(`--daemon ${address}: expected HOST or HOST:PORT`);
  return {
    host,
    statusPort: Number(port ?? DEFAULT_STATUS_PORT),
    bestPort: Number(port ?? DEFAULT_BEST_PORT),
  };
}

const RESPONSE_TIMEOUT_MS = 5000;

async function readFromPort(host: string, port: number): Promise<string> {
  try {
    const socket = connect(port, host);
    socket.setTimeout(RESPONSE_TIMEOUT_MS, () => socket.destroy(new Error('no response')));
    return await text(socket);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const reason = `cannot reach dshd at ${host}, port ${port}: ${code ?? message}`;
    throw new Error(reason, { cause: error });
  }
}

function parseStatusLine(line: string): { readonly name: string; readonly destination: string } {
  const columns = line.trim().split(/\s+/);
  const name = columns[0]!;
  const destination = columns[DESTINATION_COLUMN];
  // ssh would parse a destination that starts with a dash as an option.
  if (destination && !destination.startsWith('-')) return { name, destination };
  throw new Error(`expected a dshd status line, but got '${line.trim().slice(0, 80)}'`);
}

function runRankCommand(command: string, statusText: string): string {
  const { status, stdout } = runProcessSync(['/bin/sh', '-c', command], {
    input: statusText,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  if (status !== 0) throw new Error(`--rank '${command}' failed`);
  return stdout.trim();
}
