/** Tests how the HTTP application handles an unexpected error. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { createListener } from '../../../../src/dshd/http/app.ts';
import { projectDirectory } from '../../../../tools/lab/project-paths.ts';

test('the stack goes to the log with its cause, and not to the client', async () => {
  function fail(): never {
    throw new Error('outer', { cause: new Error('inner') });
  }
  const engine = { request: fail, getHistory: fail };
  const sources = { self: 'h1', version: '', isSingleUser: false, engine };
  const messages: string[] = [];
  const server = createServer(
    createListener(sources, `${projectDirectory}/dist/web`, (each) => messages.push(each)),
  );
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');

  const { port } = server.address() as AddressInfo;
  const response = await fetch(`http://127.0.0.1:${port}/api/v1/nodes`);
  expect(response.status).toBe(500);
  expect(await response.text()).not.toContain('outer');
  expect(messages.join()).toMatch(/Error: outer\n +at .*Caused by: Error: inner\n +at /s);
});
