/**
 * Runs the tests of every file in `scenarios`, one after another in one lab. Each file's default
 * export takes the lab and defines the tests of one topic. To run only `scenarios/listings.ts`:
 * `npx vitest run filesystem/scenarios -t listings`.
 */
import { describe } from 'vitest';
import { scenarioLabTags, useScenarioLab } from '../../fixtures/scenario-lab.ts';
import { includeTopics } from '../../fixtures/topics.ts';

describe('the remote filesystem', { tags: scenarioLabTags }, () => {
  includeTopics(`${import.meta.dirname}/scenarios`, useScenarioLab());
});
