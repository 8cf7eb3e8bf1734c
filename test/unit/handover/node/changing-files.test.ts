/** Tests which of a snapshot's files count as being written. */
import * as fs from 'node:fs';
import { expect, test } from 'vitest';
import { listChanging } from '../../../../src/handover/node/changing-files.ts';
import { listTree } from '../../../../src/project/files/listing.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

test('a file counts as changing if it is open under another path, unlike one of the same name', {
  tags: ['fdinfo-inodes'],
}, () => {
  const root = fs.realpathSync(createTemporaryDirectory());
  for (const name of ['job', 'other', 'container']) fs.mkdirSync(`${root}/${name}`);
  for (const name of ['job/model', 'other/model']) fs.writeFileSync(`${root}/${name}`, 'a');
  fs.linkSync(`${root}/job/model`, `${root}/container/model`);
  const writer = fs.openSync(`${root}/container/model`, 'r+');
  const listIn = (name: string) =>
    listChanging(`${root}/${name}`, listTree(`${root}/${name}`, 'model'));
  expect({ job: listIn('job'), other: listIn('other') }).toEqual({ job: ['model'], other: [] });
  fs.closeSync(writer);
});

test('a file counts as changing if it was written after the listing, but not if it is only read', () => {
  const root = fs.realpathSync(createTemporaryDirectory());
  for (const name of ['read', 'written']) fs.writeFileSync(`${root}/${name}`, 'a');
  const files = listTree(root, '.').filter(({ kind }) => kind === 'file');
  const reader = fs.openSync(`${root}/read`, 'r');
  fs.appendFileSync(`${root}/written`, 'b');
  expect(listChanging(root, files)).toEqual(['written']);
  fs.closeSync(reader);
});
