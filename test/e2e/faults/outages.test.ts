/**
 * Runs the tests of every file in `outages`, one after another in one lab. Each file's default
 * export takes the lab and defines the tests of one topic. To run only `outages/survival.ts`:
 * `npx vitest run faults/outages -t survival`.
 */
import { describe } from 'vitest';
import { outageLabTags, useOutageLab } from '../../fixtures/outage-lab.ts';
import { includeTopics } from '../../fixtures/topics.ts';

describe('outages', { tags: outageLabTags }, () => {
  includeTopics(`${import.meta.dirname}/outages`, useOutageLab());
});
