/** Tests that dshd survives if its lazily loaded HTTP code is removed from disk while it runs. */
import { cpSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { acceptsConnections, reserveLoopbackNetwork, ports } from '../../../tools/lab/network.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { requestHttp } from '../../fixtures/http-client.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();

test('a daemon whose files were removed before the first HTTP request responds with 503 and recovers', async () => {
  const [program, chunks] = [join(directory, 'dist/dshd.js'), join(directory, 'dist/chunks')];
  for (const path of ['package.json', 'dist/dshd.js', 'dist/chunks']) {
    cpSync(join(projectDirectory, path), join(directory, path), { recursive: true });
  }
  const network = await reserveLoopbackNetwork(1);
  const endpoint = { address: network.address(1), port: ports.http };
  const args = ['--listen', endpoint.address, '--socket', join(directory, 'dshd.sock')];
  const daemon = execa(process.execPath, [program, ...args], { reject: false });
  onTestFinished(async () => {
    daemon.kill();
    await daemon;
    await network.release();
  });
  await waitUntil('the HTTP port', () => acceptsConnections(endpoint.address, endpoint.port));

  renameSync(chunks, `${chunks}.old`);
  const refused = await requestHttp(endpoint, '/healthz');
  expect(refused.status).toBe(503);
  expect(refused.body).toContain('restart dshd');
  renameSync(`${chunks}.old`, chunks);
  expect(await requestHttp(endpoint, '/healthz')).toMatchObject({ status: 200, body: 'ok\n' });
});
