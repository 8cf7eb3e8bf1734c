/**
 * Runs the tests of every file in `scenarios`, one after another in one lab. Each file's default
 * export takes the lab and defines the tests of one topic. To run only `scenarios/listings.ts`:
 * `npx vitest run filesystem/scenarios -t listings`.
 */
import { readdirSync } from 'node:fs';
import { basename } from 'node:path';
import { describe } from 'vitest';
import { type ScenarioLab, scenarioLabTags, useScenarioLab } from '../../fixtures/scenario-lab.ts';

interface Topic {
  readonly default: (lab: ScenarioLab) => void;
}

describe('the remote filesystem', { tags: scenarioLabTags }, () => {
  const lab = useScenarioLab();
  const directory = `${import.meta.dirname}/scenarios`;
  for (const file of readdirSync(directory).filter((name) => name.endsWith('.ts'))) {
    describe(basename(file, '.ts'), async () => {
      const topic = (await import(`${directory}/${file}`)) as Topic;
      topic.default(lab);
    });
  }
});
