import { cpSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { acceptsConnections, claimNetwork, ports } from '../../../tools/lab/network.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { askHttp } from '../../fixtures/http-client.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

const directory = createTemporaryFolder();

test('a daemon whose files were removed before the first HTTP request survives it', async () => {
  const [program, chunks] = [join(directory, 'dist/dshd.js'), join(directory, 'dist/chunks')];
  for (const path of ['package.json', 'dist/dshd.js', 'dist/chunks']) {
    cpSync(join(projectDirectory, path), join(directory, path), { recursive: true });
  }
  const network = await claimNetwork(1);
  const place = { address: network.address(1), port: ports.http };
  const args = ['--listen', place.address, '--socket', join(directory, 'dshd.sock')];
  const daemon = execa(process.execPath, [program, ...args], { reject: false });
  onTestFinished(async () => {
    daemon.kill();
    await daemon;
    await network.release();
  });
  await waitUntil('the HTTP port', () => acceptsConnections(place.address, place.port));

  renameSync(chunks, `${chunks}.old`);
  const refused = await askHttp(place, '/healthz');
  expect(refused.status).toBe(503);
  expect(refused.body).toContain('restart dshd');
  renameSync(`${chunks}.old`, chunks);
  expect(await askHttp(place, '/healthz')).toMatchObject({ status: 200, body: 'ok\n' });
});
