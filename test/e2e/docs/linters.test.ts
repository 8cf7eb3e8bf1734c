/** Validates the man pages and the Prometheus metrics with third-party linters. */
import { readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { fakeMetrics } from '../../fixtures/fake-metrics.ts';

const directory = `${projectDirectory}/man`;
const pages = readdirSync(directory, { withFileTypes: true })
  .filter((entry) => entry.isFile())
  .map(({ name }) => name);

describe('man --warnings', { tags: ['man-db'] }, () => {
  it.each(pages)('reports no warnings for %s', async (page) => {
    const [, name, section] = /(.*)\.(\d)$/.exec(page)!;
    const stdout: unknown = expect.stringContaining(`${name!.toUpperCase()}(${section})`);
    const result = await runCommand(['man', '--warnings', '-l', page], { directory });
    expect(result).toMatchObject({ status: 0, stderr: '', stdout });
  });
});

describe('mandoc', { tags: ['mandoc'] }, () => {
  it.each(pages)('reports no warnings for %s', async (page) => {
    const result = await runCommand(['mandoc', '-Tlint', '-Wwarning', page], { directory });
    expect(result).toMatchObject({ status: 0, stdout: '' });
  });
});

describe('promtool', { tags: ['prometheus'] }, () => {
  it.each([[['n1']], [['a"b\\c\nd', 'größe']], [[]]])(
    'accepts the metrics for the node names %j',
    async (names) => {
      const result = await runCommand(['promtool', 'check', 'metrics'], {
        input: await fakeMetrics(names),
      });
      expect(result).toMatchObject({ status: 0, stdout: '', stderr: '' });
    },
  );
});
