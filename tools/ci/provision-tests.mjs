/**
 * Implements `--provision` of `test.mjs`: installs what the tests declare with their tags. The
 * arguments select the tests as they do for vitest.
 */
import { parseCLI } from 'vitest/node';
import { exitWithError, run } from '../build/process.mjs';
import { basicPackages } from '../provision/debian-packages.mjs';
import { installableNames } from '../provision/requirements.mjs';
import { collectCiTests, collectTests } from './collect-tests.mjs';

// Loading vitest's configuration removes variables that a download may need.
const env = { ...process.env };
const { filter } = parseCLI(['vitest', 'run', ...process.argv.slice(2)]);
const collection =
  env.DSH_TEST_MODE === 'ci'
    ? collectCiTests(filter).then(({ required, skipped }) => [...required, ...skipped])
    : collectTests(filter);
const tests = await collection.catch((error) => exitWithError('test', error));

const needed = new Set([
  ...basicPackages.map(({ name }) => name),
  ...tests.flatMap(({ tags }) => tags),
]);
const names = installableNames.filter((name) => needed.has(name));
if (!run(['node', 'tools/provision/provision.mjs', ...names], { env })) process.exit(1);
