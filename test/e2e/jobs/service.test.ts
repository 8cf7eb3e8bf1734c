/**
 * Tests the job service under faults and attacks. The files in `service` share one lab. To run only
 * `service/full-disk.ts`: `npx vitest run jobs/service -t full-disk`.
 */
import { describe } from 'vitest';
import { outageLabTags } from '../../fixtures/outage-lab.ts';
import { includeTopics } from '../../fixtures/topics.ts';
import { useServiceLab } from './fixtures/service-lab.ts';

describe('the job service', { tags: outageLabTags }, () => {
  includeTopics(`${import.meta.dirname}/service`, useServiceLab());
});
