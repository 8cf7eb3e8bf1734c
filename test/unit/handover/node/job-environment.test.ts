/** Tests which variables a handed-over job gets from its caller and from the node's login. */
import { expect, test } from 'vitest';
import { buildEnvironment } from '../../../../src/handover/node/job-environment.ts';
import { useBuiltInstallation } from '../../../fixtures/addon.ts';

useBuiltInstallation();

test.each([
  ['A=node', 'B=caller', false, 'A', 'node'],
  ['A=node', 'A=caller', false, 'A', 'caller'],
  ['B=node', 'A=/app/runs', false, 'A', '/jobs/1/app/runs'],
  ['GIT_DIR=/dotfiles', 'B=caller', false, 'GIT_DIR', undefined],
  ['GIT_WORK_TREE=/home', 'B=caller', false, 'GIT_WORK_TREE', undefined],
  ['PYTHONPATH=/opt', 'B=caller', false, 'PYTHONPATH', '/opt'],
  ['PYTHONPATH=/opt', 'B=caller', true, 'PYTHONPATH', undefined],
  ['B=node', 'B=caller', true, 'PYTHONNOUSERSITE', '1'],
  ['B=node', 'B=caller', false, 'GIT_CEILING_DIRECTORIES', '/jobs'],
])(
  'login %s, caller %s, with an environment: %s; %s is %s',
  (login, own, hasEnvironment, name, expected) => {
    const caller = {
      variables: [own],
      softwareNames: hasEnvironment ? ['VIRTUAL_ENV'] : [],
      searchPath: { userDirectories: [], systemDirectories: [] },
      moves: [['/app', '/jobs/1/app']] as const,
      hasEnvironment,
    };
    const entries = buildEnvironment(
      '/jobs/1/app',
      caller,
      { variables: [login], problem: undefined },
      '',
    );
    expect(entries.find((entry) => entry.startsWith(`${name}=`))?.slice(name.length + 1)).toBe(
      expected,
    );
  },
);
