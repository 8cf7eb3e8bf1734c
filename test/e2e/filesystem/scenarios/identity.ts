/**
 * Tests that file operations use the caller's current credentials, and that access decisions, owners
 * and ACLs are right for every ID, whether or not the node has uidmap.
 */
import { afterAll, beforeAll, describe } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testIdentity(lab: ScenarioLab): void {
  beforeAll(() => lab.runAsRoot('h1', 'groupadd -g 2001 crew; groupadd -g 300000 big'));
  afterAll(() => lab.runAsRoot('h1', 'groupdel crew; groupdel big'));

  describe('credentials', () => lab.compare(credentials));
}

const credentials: readonly Scenario[] = [
  {
    title: 'a command has the groups of its caller, not those of the agent',
    setup: 'install -d -m 2770 -g big team',
    script: `export DSH_AGENT=$PWD/agent.sock DSH_AGENT_IDLE=3
      probe="$on sh -c 'id -Gn; touch team/f 2>/dev/null; echo \\$?; mktemp -p . | xargs stat -c %G'"
      login() { as_root setpriv --reuid anna "$@" sh -c "$probe"; }
      login --regid anna --groups big; login --regid anna --clear-groups; login --regid big --groups anna`,
    expected: 'anna big\n0\nanna\nanna\n1\nanna\nbig anna\n0\nbig\n',
  },
];
