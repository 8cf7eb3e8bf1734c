/**
 * Tests that dsh harms nothing that is not its own, as an ordinary user beside others. The files in
 * `shared-hosts` share one lab. To run only one: `npx vitest run shared-hosts -t sandboxes`.
 */
import { describe } from 'vitest';
import { bareHostsTags, useBareHosts } from '../../fixtures/bare-hosts.ts';
import { includeTopics } from '../../fixtures/topics.ts';

describe('on shared hosts', { tags: bareHostsTags }, () => {
  includeTopics(`${import.meta.dirname}/shared-hosts`, useBareHosts({ areTrusted: true }));
});
