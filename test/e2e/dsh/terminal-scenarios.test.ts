/**
 * Replays interactive scenarios directly and on a remote node, and compares the terminal screens.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { runScenario, scenarios } from '../../fixtures/terminal-scenarios.ts';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';

let lab: Lab;

describe('a remote command leaves the same screen as a local one', {
  tags: [
    'openssh-server',
    'openssh-client',
    'gcc',
    'libc6-dev',
    'make',
    'tmux',
    'vim-tiny',
    'less',
  ],
}, () => {
  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 2 });
  });
  afterAll(() => lab.close());

  test.each(Object.keys(scenarios))('%s', async (name) => {
    const scenario = scenarios[name]!;
    const local = await runScenario(scenario, '', lab.environment('h1'));
    const remote = await runScenario(scenario, 'dsh -H h2', lab.environment('h1'));
    expect(remote.screen).toBe(local.screen);
  });
});
