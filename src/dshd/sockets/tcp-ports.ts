/**
 * Serves the two TCP ports inherited from the original dsh of 1998. One port reports all nodes, and
 * the other reports the best node for a new job. A client that connects receives status lines and
 * is disconnected. The daemon never parses what a client sends, and drops clients that do not read,
 * so a client costs one socket for a few seconds at most.
 */
import { createServer, type Server, type Socket } from 'node:net';
import { once } from 'node:events';
import { PORT_OPTION_VARIABLE } from '../../os/processes/daemonize.ts';
import { bindError } from '../log.ts';

const CONNECTIONS_MAX = 4096;
const CLIENT_TIMEOUT_MS = 5000;

interface TcpPortOptions {
  readonly port: number;
  /** The address to listen on, from --listen. Undefined selects loopback. */
  readonly listen: string | undefined;
  /** The name of the command-line option that sets this port. Error messages suggest it. */
  readonly option: string;
  /** Returns the text to send to a client that has just connected. */
  text(): string;
}

/**
 * Listens on a TCP port, and sends `options.text()` to each client.
 *
 * @throws If the port cannot be bound.
 */
export async function openTcpPort(options: TcpPortOptions): Promise<Server> {
  const server = createServer({ pauseOnConnect: true, allowHalfOpen: true }, (client) =>
    sendResponse(client, options.text),
  );
  server.maxConnections = CONNECTIONS_MAX;
  await listenOn(server, options.port, `${options.option} or --listen`, options.listen);
  return server;
}

function sendResponse(client: Socket, getResponse: () => string): void {
  const timer = setTimeout(() => client.destroy(), CLIENT_TIMEOUT_MS);
  client.on('close', () => clearTimeout(timer));
  client.on('error', () => client.destroy());
  client.end(getResponse());
  // Discard what the client has sent. Closing with unread bytes would reset the connection, and the
  // reset could overtake the response.
  client.on('finish', () => client.resume());
}

/**
 * Binds a TCP server, by default to loopback.
 *
 * @param optionName The name of the command-line option that sets this port. The error message
 *   suggests it.
 * @throws If the port cannot be bound.
 */
export async function listenOn(
  server: Server,
  port: number,
  optionName: string,
  host = '127.0.0.1',
): Promise<void> {
  server.listen({ port, host, backlog: 1024, exclusive: true });
  try {
    await once(server, 'listening');
  } catch (error) {
    throw bindError(
      `TCP port ${port} of ${host}`,
      process.env[PORT_OPTION_VARIABLE] ?? optionName,
      error,
    );
  }
  // Accepting fails if file descriptors run out; a later client may succeed.
  server.on('error', () => {});
}
