/** Tests that every form of ID which dsh prints is accepted. */
import { expect, test } from 'vitest';
import { parseJobId } from '../../../../src/core/detached/job-id.ts';

test.each([
  ['41', { job: '41' }],
  ['f17', { job: 'f17' }],
  ['41_[5-99%2]', { job: '41_[5-99%2]' }],
  ['41_[1,3,...]', { job: '41_[1,3,...]' }],
  ['h2:41_4', { node: 'h2', job: '41_4' }],
  ['fe80::1:41', { node: 'fe80::1', job: '41' }],
  ['ben/41', { user: 'ben', job: '41' }],
  ['ben/h2:41', { user: 'ben', node: 'h2', job: '41' }],
  ['h2:ben/41', { user: 'ben', node: 'h2', job: '41' }],
  ['h2/gpu3', undefined],
  ['train', undefined],
  ['', undefined],
])('%j is parsed as %j', (text, id) => {
  expect(parseJobId(text)).toEqual(id);
});
