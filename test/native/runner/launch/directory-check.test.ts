/** Tests that the runner rejects a command that relies on an outdated shared filesystem check. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { capabilityProbes } from '../../../../tools/provision/capabilities.mjs';
import { shellQuote } from '../../../../tools/lab/configuration.ts';
import type { Frame } from '../../../../src/core/wire/frame.ts';
import { startRunner, type TestRunner, toBytes } from '../../../fixtures/runner.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { nativeRunner } from '../../program.ts';

const path = join(createTemporaryDirectory(), 'mounted');
const unshareOptions = ['--map-root-user', '--mount'];
const canMount = capabilityProbes['user-namespaces']();
let runner: TestRunner;

beforeAll(async () => {
  mkdirSync(path);
  // Use a separate mount namespace, so that no other process sees the test's mount.
  const wrapper = `${path}.wrapper`;
  const unshare = canMount ? `unshare ${unshareOptions.join(' ')}` : '';
  const script = `#!/bin/sh\nexec ${unshare} ${shellQuote(nativeRunner)} "$@"\n`;
  writeFileSync(wrapper, script, { mode: 0o755 });
  runner = await startRunner(wrapper);
  return () => runner.link.destroy();
});

function start(generation: number, script = 'true'): Promise<Frame> {
  return runner
    .start({ arguments: toBytes('sh', '-c', script) }, { mountGeneration: generation })
    .finalFrame();
}

it('rejects a command whose directory was checked before the most recent mount', {
  tags: ['user-namespaces'],
}, async () => {
  expect(await start(3, `mount -n -t tmpfs none ${path}`)).toEqual({ type: 'exited', status: 0 });
  expect(await start(3)).toMatchObject({ type: 'failed', reason: 'no-directory' });
  expect(await start(2)).toMatchObject({ type: 'failed', reason: 'no-directory' });
  expect(await start(4)).toEqual({ type: 'exited', status: 0 });
});
