/** A daemon played by the test, which answers JSON on its Unix socket. */
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import type { ControlReply } from '../../../src/core/wire/control.ts';
import type { ControlRequest } from '../../../src/core/wire/control-request.ts';
import { createLineSplitter } from '../../../src/system/line-splitter.ts';

export interface TestDaemon {
  /** What clients told or asked, in order. */
  readonly requests: readonly ControlRequest[];
  close(): Promise<void>;
}

export async function startControlDaemon(
  path: string,
  answer: (request: ControlRequest) => ControlReply | undefined,
): Promise<TestDaemon> {
  const requests: ControlRequest[] = [];
  const server = createServer((socket) => {
    const lines = createLineSplitter(65_536);
    socket.on('error', () => {});
    socket.on('data', (piece: Buffer) => {
      for (const line of lines.push(piece)) {
        const request = JSON.parse(line) as ControlRequest;
        requests.push(request);
        const reply = answer(request);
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
