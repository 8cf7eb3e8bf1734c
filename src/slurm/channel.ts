/**
 * The node's end of a batch job's channel to the job service. The script has files of its own, so
 * the job's stdout is free to carry requests, and its stdin the responses.
 */
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { parseJson } from '../core/schema.ts';
import { decodeResponse, type JobSignal, RESET_KEY, SIGNAL_KEY } from '../core/wire/job-service.ts';
import { readLines } from '../os/streams/line-splitter.ts';

/** Relays the requests that arrive at a new socket, and passes the service's signals to `onSignal`. */
export async function serveChannel(
  socketPath: string,
  onSignal: (signal: JobSignal) => void,
): Promise<void> {
  const clients = new Map<string, Socket>();
  readLines(process.stdin).on('data', (line: string) => {
    const { key, body } = decodeResponse(line);
    if (key === SIGNAL_KEY) onSignal(JSON.parse(body));
    // A client that is disconnected repeats its request.
    if (key === RESET_KEY) {
      for (const client of clients.values()) client.destroy();
    }
    clients.get(key)?.end(`${line}\n`);
  });
  process.stdout.on('error', () => {});

  const server = createServer((client) => relayRequest(client, clients));
  await once(server.listen(socketPath), 'listening');
}

/** Passes on a client's only request, and enters the client in `clients` under the request's key. */
function relayRequest(client: Socket, clients: Map<string, Socket>): void {
  client.on('error', () => {});
  const lines = readLines(client).on('error', () => {});
  lines.once('data', (line: string) => {
    const { key = '' } = (parseJson(line) ?? {}) as { key?: string };
    clients.set(key, client);
    client.on('close', () => {
      if (clients.get(key) === client) clients.delete(key);
    });
    process.stdout.write(`${line}\n`);
  });
}
