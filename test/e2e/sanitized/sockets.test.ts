/** Runs the socket scenarios on programs that are built with AddressSanitizer and UBSan. */
import { describe } from 'vitest';
import { outageLabTags } from '../../fixtures/outage-lab.ts';
import { failOnSanitizerReports } from '../../fixtures/sanitizers.ts';
import { includeTopics } from '../../fixtures/topics.ts';
import { useSocketLab } from '../localhost/fixtures/socket-lab.ts';

describe('sanitized socket forwarding', { tags: outageLabTags }, () => {
  const lab = useSocketLab({ isSanitized: true });
  failOnSanitizerReports(() => lab.hosts.lab);
  includeTopics(`${import.meta.dirname}/../localhost/sockets`, lab);
});
