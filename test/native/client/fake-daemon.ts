/** A fake daemon that responds to JSON requests on a Unix socket, as directed by the test. */
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import type { ControlReply } from '../../../src/core/wire/control.ts';
import type { ControlRequest } from '../../../src/core/wire/control-request.ts';
import { createLineSplitter } from '../../../src/os/streams/line-splitter.ts';

/** A listening fake daemon. */
export interface FakeDaemon {
  /** The requests received so far, in order. */
  readonly requests: readonly ControlRequest[];
  close(): Promise<void>;
}

/**
 * Starts a fake daemon on the socket at `path`. `respond` returns the response to a request, or
 * undefined for none.
 */
export async function startFakeDaemon(
  path: string,
  respond: (request: ControlRequest) => ControlReply | undefined,
): Promise<FakeDaemon> {
  const requests: ControlRequest[] = [];
  const server = createServer((socket) => {
    const lines = createLineSplitter(65_536);
    socket.on('error', () => {});
    socket.on('data', (chunk: Buffer) => {
      for (const line of lines.push(chunk)) {
        const request = JSON.parse(line) as ControlRequest;
        requests.push(request);
        const reply = respond(request);
        if (reply) socket.write(`${JSON.stringify(reply)}\n`);
      }
    });
  });
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => sockets.add(socket));
  await once(server.listen(path), 'listening');
  return {
    requests,
    async close() {
      for (const socket of sockets) socket.destroy();
      server.close();
      await once(server, 'close');
    },
  };
}
