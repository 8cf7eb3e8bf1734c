/** Tests which variables stay behind when a command runs in a copy. */
import { expect, test } from 'vitest';
import { isHostVariable } from '../../../src/project/copy/variables.ts';

test.each([
  ['https_proxy=http://127.0.0.1:7890', true],
  ['ALL_PROXY=socks5h://anna:secret@localhost:1080/', true],
  ['http_proxy=localhost:3128', true],
  ['GOPROXY=http://[::1]:3000', true],
  ['https_proxy=http://proxy.example.org:3128', false],
  ['https_proxy=http://localhost.example.org', false],
  ['no_proxy=localhost', false],
  ['NO_PROXY=127.0.0.1', false],
  ['DATABASE=postgres://localhost/db', false],
])('%s is valid only on its host: %s', (entry, expected) => {
  expect(isHostVariable(entry)).toBe(expected);
});
