/** People at a terminal see the same with dsh on another node as without it. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { see, situations } from '../../fixtures/terminal-scenarios.ts';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';

let lab: Lab;

describe('a terminal shows and does the same:', {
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

  test.each(Object.keys(situations))('%s', async (name) => {
    const situation = situations[name]!;
    const here = await see(situation, '', lab.environment('h1'));
    const there = await see(situation, 'dsh -H h2', lab.environment('h1'));
    expect(there.screen).toBe(here.screen);
  });
});
