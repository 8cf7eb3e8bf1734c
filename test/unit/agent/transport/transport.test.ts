/** Tests how a real transport moves from one login to the next. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { LoginExit } from '../../../../src/agent/transport/login.ts';
import { startTransport } from '../../../../src/agent/transport/transport.ts';
import { eventually } from '../../../fixtures/eventually.ts';
import { createPrograms } from '../fixtures/harness.ts';

test('a login that exits before its successor has responded causes no outage', async () => {
  const { directory, runner, remove } = await createPrograms();
  const gate = join(directory, 'gate');
  const script = `case $2 in
    *'--transport resume'*) sh -c "$2" | { until [ -e ${gate} ]; do sleep 0.01; done; cat; } ;;
    *) exec sh -c "$2" ;;
  esac`;
  const remoteShell = join(directory, 'slow-to-resume');
  writeFileSync(remoteShell, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const transport = await startTransport(
    {
      destination: 'h2',
      remoteShell: [remoteShell],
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

  transport.reconnect();
  await eventually(() => expect(transport.hasLogin()).toBe(false));
  writeFileSync(gate, '');
  await eventually(() => expect(transport.hasLogin()).toBe(true));
  expect(exits).toEqual([]);
});
