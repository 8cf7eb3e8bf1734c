/**
 * Runs the tests of every file in `sockets` in one lab. To run only `sockets/ports.ts`:
 * `npx vitest run localhost/sockets -t ports`.
 */
import { describe } from 'vitest';
import { outageLabTags } from '../../fixtures/outage-lab.ts';
import { includeTopics } from '../../fixtures/topics.ts';
import { useSocketLab } from './fixtures/socket-lab.ts';

describe('socket forwarding', { tags: outageLabTags }, () => {
  includeTopics(`${import.meta.dirname}/sockets`, useSocketLab());
});
