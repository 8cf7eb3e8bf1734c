/** The runner starts no command that relies on an old comparison of the mounts here and there. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { abilities } from '../../../tools/provision/capabilities.mjs';
import { shellQuote } from '../../../tools/lab/configuration.ts';
import type { Frame } from '../../../src/core/wire/frame.ts';
import { startRunner, type TestRunner, toBytes } from '../../fixtures/runner.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';
import { nativeProgram } from '../program.ts';

const path = join(createTemporaryFolder(), 'mounted');
const ofMounts = ['--map-root-user', '--mount'];
const canMount = abilities['user-namespaces']();
let runner: TestRunner;

beforeAll(async () => {
  mkdirSync(path);
  // What its commands mount is seen by nobody else.
  const wrapper = `${path}.wrapper`;
  const apart = canMount ? `unshare ${ofMounts.join(' ')}` : '';
  const text = `#!/bin/sh\nexec ${apart} ${shellQuote(nativeProgram)} "$@"\n`;
  writeFileSync(wrapper, text, { mode: 0o755 });
  runner = await startRunner(wrapper);
  return () => runner.link.destroy();
});

function start(proof: number, line = 'true'): Promise<Frame> {
  return runner.start({ arguments: toBytes('sh', '-c', line) }, { proof }).end();
}

it('that is from before something was mounted', { tags: ['user-namespaces'] }, async () => {
  expect(await start(3, `mount -n -t tmpfs none ${path}`)).toEqual({ type: 'exited', status: 0 });
  expect(await start(3)).toMatchObject({ type: 'failed', reason: 'no-directory' });
  expect(await start(2)).toMatchObject({ type: 'failed', reason: 'no-directory' });
  expect(await start(4)).toEqual({ type: 'exited', status: 0 });
});
