/**
 * Tests that exit status 0 means that the work is done, as an ordinary user of hosts that share
 * nothing. The files in `complete-work` share one lab.
 */
import { describe } from 'vitest';
import { bareHostsTags, useBareHosts } from '../../fixtures/bare-hosts.ts';
import { includeTopics } from '../../fixtures/topics.ts';

describe('complete work', { tags: bareHostsTags }, () => {
  includeTopics(`${import.meta.dirname}/complete-work`, useBareHosts({ areTrusted: true }));
});
