/** Tests which of the file server's events an attempt passes to the state machine. */
import { expect, test } from 'vitest';
import { Attempt } from '../../../../src/agent/command/attempt.ts';
import type { Invocation } from '../../../../src/agent/command/invocation.ts';
import type { ReadyNode } from '../../../../src/agent/command/relay-command.ts';
import type { CommandFiles } from '../../../../src/agent/filesystem/session/command-files.ts';
import type { FileEvent } from '../../../../src/agent/filesystem/session/file-server-process.ts';
import { noReservation } from '../../../../src/agent/placement/daemon-connection.ts';

test('a lost write is always shown, but never counts against the next attempt', () => {
  const seen: string[] = [];
  const record = ({ type }: { type: string }): void => void seen.push(type);
  let report!: (event: FileEvent) => void;
  const files: CommandFiles = {
    launchParameters: {},
    subscribe(listener) {
      report = listener;
    },
  };
  const invocation = { request: { environment: {} }, reply: record } as unknown as Invocation;
  const attempt = new Attempt(invocation, { files } as ReadyNode, noReservation, record);
  report({ kind: 'notice', message: 'the disk is slow' });
  report({ kind: 'failure', message: 'the disk is full' });
  expect(seen.splice(0)).toEqual(['notice', 'file-failed', 'error']);
  attempt.release();
  report({ kind: 'failure', message: 'the disk is full' });
  expect(seen).toEqual(['error']);
});
