/** Programs that check formats find nothing wrong with the manual pages and the metrics. */
import { readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { madeUpMetrics } from '../../fixtures/fake-metrics.ts';

const directory = `${projectDirectory}/man`;
const pages = readdirSync(directory);

describe('man --warnings', { tags: ['man-db'] }, () => {
  it.each(pages)('has nothing to say against %s', async (page) => {
    const [, name, section] = /(.*)\.(\d)$/.exec(page)!;
    const stdout: unknown = expect.stringContaining(`${name!.toUpperCase()}(${section})`);
    const result = await runCommand(['man', '--warnings', '-l', page], { directory });
    expect(result).toMatchObject({ status: 0, stderr: '', stdout });
  });
});

describe('mandoc', { tags: ['mandoc'] }, () => {
  it.each(pages)('has nothing to say against %s', async (page) => {
    const result = await runCommand(['mandoc', '-Tlint', '-Wwarning', page], { directory });
    expect(result).toMatchObject({ status: 0, stdout: '' });
  });
});

describe('promtool', { tags: ['prometheus'] }, () => {
  it.each([[['n1']], [['a"b\\c\nd', 'größe']], [[]]])(
    'finds nothing wrong with %j',
    async (names) => {
      const result = await runCommand(['promtool', 'check', 'metrics'], {
        input: await madeUpMetrics(names),
      });
      expect(result).toMatchObject({ status: 0, stdout: '', stderr: '' });
    },
  );
});
