/** Tests which failed requests the job service logs. */
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { serveConnection } from '../../../src/job-service/connection.ts';
import type { Service } from '../../../src/job-service/service-state.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

test('a bug is logged with its stack, and an invalid request is not', async () => {
  const directory = process.cwd();
  process.chdir(createTemporaryDirectory());
  onTestFinished(() => process.chdir(directory));

  expect(await sendToBrokenService({ op: 'unknown' })).toContain('invalid request');
  expect(existsSync('service.log')).toBe(false);
  expect(await sendToBrokenService({ op: 'unfollow', nodes: [] })).toMatch(/^a 125 Cannot .*\n$/);
  expect(readFileSync('service.log', 'utf8')).toMatch(/TypeError: .*\n +at /);
});

/** Returns the response of a service that has no store. */
async function sendToBrokenService(request: object): Promise<string> {
  const [input, output] = [new PassThrough(), new PassThrough()];
  serveConnection({} as Service, input as unknown as Socket, output as unknown as Socket);
  input.write(`${JSON.stringify({ key: 'a', credentials: [], ...request })}\n`);
  return String(await once(output, 'data'));
}
