/** Runs the filesystem scenarios on programs that are built with AddressSanitizer and UBSan. */
import { describe, expect, test } from 'vitest';
import { failOnSanitizerReports, takeSanitizerReports } from '../../fixtures/sanitizers.ts';
import { scenarioLabTags, useScenarioLab } from '../../fixtures/scenario-lab.ts';
import { includeTopics } from '../../fixtures/topics.ts';

describe('the sanitized remote filesystem', { tags: scenarioLabTags }, () => {
  const lab = useScenarioLab({ isSanitized: true });
  failOnSanitizerReports(() => lab.hosts.lab);
  includeTopics(`${import.meta.dirname}/../filesystem/scenarios`, lab);

  test.for(['h1', 'h2'])('a crash of dsh-files on %s is reported', async (host) => {
    await lab.runThroughDsh('wait_for $on true');
    await lab.runAsRoot(host, 'pkill -SEGV dsh-files; while pgrep dsh-files; do sleep 0.1; done');
    expect(await takeSanitizerReports(lab.hosts.lab)).toContain('AddressSanitizer');
  });
});
