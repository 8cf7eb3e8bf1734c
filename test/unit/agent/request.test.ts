/** Tests what the agent derives from a client's request. */
import { describe, expect, it } from 'vitest';
import { type JobRequest, parseRequest } from '../../../src/agent/request.ts';
import { commandFields, decodeCommandFields } from '../../../src/core/wire/command.ts';
import { encodeFields } from '../../../src/core/wire/field-list.ts';
import type { Request } from '../../../src/core/wire/request.ts';
import { encodeRequest } from '../../fixtures/encode-request.ts';

function parse(fields: Partial<Request>, entries: readonly string[] = []): JobRequest {
  const environment = entries.map((entry) => Buffer.from(entry, 'latin1'));
  const command = encodeFields(commandFields, {
    arguments: ['ls'],
    directory: '/link',
    environment,
  });
  const request = parseRequest(encodeRequest({ command, directory: '/real', ...fields }));
  if (!request.ok) throw new Error(request.reason);
  return request.value;
}

it('resolves the relative paths of options, and ignores those of variables', () => {
  const request = parse({
    nodeDirectories: ['a/../b/', '/c'],
    nodeDirectoriesVariable: '/d::e:~/f',
    allowedPaths: ['a', '~/b'],
    allowVariable: '/d::e:~/f',
  });
  expect(request.nodeDirectories).toEqual(['/real/b', '/c', '/d']);
  expect(request.allowedPaths).toEqual(['/link/a', '~/b', '/d', '~/f']);
});

describe('the jobserver of make is not forwarded', () => {
  it.each([
    // GNU make 4.3, 4.4, and 4.4 for a recipe that is not marked with `+`.
    [' -j8 --jobserver-auth=3,4', ' -j8'],
    ['k -j8 --jobserver-auth=fifo:/tmp/GMfifo1 -l4 -- CC=dsh\\ gcc', 'k -j8 -l4 -- CC=dsh\\ gcc'],
    [' -j2 --jobserver-auth=-2,-2', ' -j2'],
    // As written by a tool that passes its own jobserver to make.
    ['--jobserver-auth=fifo:/dev/steve -j8', ' -j8'],
    [' -j2 -Oline --sync-mutex=fnm:/tmp/GmZ', ' -j2 -Oline'],
    // Without a limit, there is no jobserver.
    [' -j', ' -j'],
    // GNU make before 4.2, and cargo: `-j` alone would mean no limit.
    ['ks --jobserver-fds=3,4 -j', 'ks'],
    ['-j --jobserver-fds=5,6 --jobserver-auth=5,6', ''],
    [
      '-j8 -- X=a\\ --jobserver-auth=1 --sync-mutex=1',
      '-j8 -- X=a\\ --jobserver-auth=1 --sync-mutex=1',
    ],
    ['-- X=1 --jobserver-auth=1', '-- X=1 --jobserver-auth=1'],
    ['--jobserver-auth=3,4 -- X=\xff\n', ' -- X=\xff\n'],
    ['', ''],
  ])('%j', (before, after) => {
    const entries = ['MAKEFLAGS', 'MFLAGS', 'CARGO_MAKEFLAGS', 'OTHER'].map(
      (name) => `${name}=${before}`,
    );
    const command = decodeCommandFields(parse({}, entries).command);
    const sent = command.ok
      ? [...command.value.environment, ...command.value.environmentOverrides]
      : [];
    const pairs = sent.map((entry) => Buffer.from(entry).toString('latin1').split(/=(.*)/s, 2));
    expect(Object.fromEntries(pairs)).toEqual({
      MAKEFLAGS: after,
      MFLAGS: after,
      CARGO_MAKEFLAGS: after,
      OTHER: before,
    });
  });
});
