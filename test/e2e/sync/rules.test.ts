/** Tests the rules of `dsh --sync` on hosts that cannot mount, and have neither Node.js nor a daemon. */
import { describe, expect, test } from 'vitest';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';
import { environment, refusals } from './rules/commands.ts';
import { cleaning, fileSet } from './rules/files.ts';
import { concurrency, safety, sequences } from './rules/safety.ts';
import { parseLabels } from '../../fixtures/labels.ts';

describe('dsh --sync', { tags: syncTags }, () => {
  const { run } = useSyncHosts();

  describe.for([
    ['copies one set of files', fileSet],
    ['loses no work', safety],
    ['leaves what local runs would', sequences],
    ['concurrent commands', concurrency],
    ["uses the node's environment", environment],
    ['refuses', refusals],
    ['dshctl clean', cleaning],
  ] as const)('%s', ([, cases]) => {
    test.for(cases)('%s', async ([, script, stdout, stderr = /^/]) => {
      const result = await run(script);
      const actual = typeof stdout === 'string' ? result.stdout : parseLabels(result.stdout);
      expect(actual, result.stderr).toEqual(stdout);
      expect(result.stderr).toMatch(stderr);
    });
  });
});
