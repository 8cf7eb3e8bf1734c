/** Tests the conversion of the handover records of 0b923713, which list the fetched files. */
import { readFileSync, statSync } from 'node:fs';
import { expect, test } from 'vitest';
import { handoverFormat } from '../../../../src/handover/caller/record-format.ts';
import { projectDirectory } from '../../../../tools/lab/project-paths.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const path = `${projectDirectory}/test/fixtures/releases/records/0b923713/handover`;
const { fetched, ...stored } = JSON.parse(readFileSync(path, 'utf8'));
const [model] = fetched;
const [target, other] = [createTemporaryDirectory(), createTemporaryDirectory()];

function convert(deliveries: readonly object[], members = {}) {
  const result = handoverFormat.parse(
    JSON.stringify({ ...stored, fetched: deliveries, ...members }),
  );
  if (!result.ok) throw new Error(result.reason);
  return result.value;
}

test('keeps what was submitted, and continues in the directory of the fetch', () => {
  const common = [
    ['src', { digest: 'directory ', remoteVersion: '' }],
    ['src/model', { digest: model.digest, remoteVersion: model.version }],
  ];
  expect(convert([{ ...model, target }])).toMatchObject({
    ...stored,
    commit: '',
    results: {
      path: target,
      inode: statSync(target).ino,
      isShared: true,
      base: { common, pending: [] },
    },
  });
});

test('keeps both versions of a file whose installation was interrupted', () => {
  const next = { ...model, target, version: 'v2', digest: 'd2', isPending: true };
  expect(convert([{ ...model, target }, next]).results?.base).toMatchObject({
    common: [expect.anything(), ['src/model', { digest: model.digest }]],
    pending: [['src/model', { receiver: 'local', digest: 'd2', remoteVersion: 'v2' }]],
  });
});

test.each([
  ['the last of several directories', [{ target: other }, { target }], target],
  ['an earlier one, if the last is gone', [{ target: other }, { target: `${target}/gone` }], other],
  ['one that had the file already', [{ target, effect: 'matched' }], target],
  ['none that has received nothing', [{ target, effect: 'none' }], undefined],
])('continues in %s', (_, changes, expected) => {
  expect(convert(changes.map((each) => ({ ...model, ...each }))).results?.path).toBe(expected);
});

test('keeps the results directory that 64a3feec has added', () => {
  const results = { path: other, inode: 1 };
  expect(convert([{ ...model, target }], { results }).results).toEqual(results);
});
