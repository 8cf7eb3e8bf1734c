/** Tests how a real transport moves from one login to the next. */
import { once } from 'node:events';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { createFrameLink } from '../../../../src/os/streams/frame-link.ts';
import type { LoginExit } from '../../../../src/agent/transport/login.ts';
import { startTransport } from '../../../../src/agent/transport/transport.ts';
import { PROTOCOL_VERSION } from '../../../../src/core/wire/frame.ts';
import { eventually } from '../../../fixtures/eventually.ts';
import { createPrograms } from '../fixtures/harness.ts';

test('logins that the local end has not chosen do not displace the one that it has', async () => {
  const { runner, remove } = await createPrograms();
  const transport = await startTransport(
    {
      destination: 'h2',
      remoteShell: ['sh', '-c', 'exec sh -c "$1"'],
      environment: { ...process.env, DSH_EXEC: runner },
    },
    {
      timeoutMs: 60_000,
      shutdown: new AbortController().signal,
      records: { add: () => () => {}, stopOrphans() {} },
    },
  );
  onTestFinished(async () => {
    transport.stop();
    await transport.exited;
    remove();
  });
  const exits: LoginExit[] = [];
  transport.onLoginExit((exit) => exits.push(exit));
  const received: string[] = [];
  const link = createFrameLink(transport.socket, transport.socket, {
    onFrame: (_, { type }) => received.push(type),
    onClose() {},
  });
  link.send(0, { type: 'hello', version: PROTOCOL_VERSION, capabilities: 0 });

  // More than the remote end keeps pending.
  const id = transport.getStreamArgv('')[2]!;
  const strays = Array.from({ length: 12 }, () => execa(runner, ['--transport', 'resume', id]));
  await Promise.all(strays.map(({ stdout }) => once(stdout, 'data')));
  link.send(0, { type: 'ping' });
  await eventually(() => expect(exits.length > 0 || received.includes('pong')).toBe(true));
  expect(exits).toEqual([]);

  // Their status is 0, which tells the agent that the remote end is still running.
  for (const { stdin } of strays) stdin.end();
  await Promise.all(strays);
});
