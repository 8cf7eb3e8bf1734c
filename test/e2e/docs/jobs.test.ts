/** Follows the guide to jobs, on hosts that share nothing. */
import { describe, test } from 'vitest';
import { openGuideReader } from '../../fixtures/guide-reader.ts';
import { useLaptop } from '../../fixtures/laptop.ts';
import { scenarioLabTags } from '../../fixtures/scenario-lab.ts';
import { installIdleGpus } from '../../fixtures/scripted-gpus.ts';

describe('the guide to jobs', { tags: [...scenarioLabTags, 'tmux'] }, () => {
  const { check, getHosts } = useLaptop(['newton', 'kepler'], (hosts) =>
    installIdleGpus(hosts, { kepler: 1 }),
  );

  test('shows what its commands print', async () => {
    await check('dshctl up --submit-only');
    const reader = await openGuideReader(getHosts(), 'newton');
    await reader.follow('docs/jobs.md', {
      failing: ['dshctl wait again', 'dshctl rerun eval'],
      // The round in which the job is killed, and the process IDs in the table of jobs.
      varying: [/^round (?![1-3]:).*/g, /\d+(?= +(?:long|first)$)/g],
    });
  });
});
