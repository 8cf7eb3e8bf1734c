/**
 * Tests that every program rejects a private directory that another local user has planted or can
 * access.
 */
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import { prepareInstallation } from '../../fixtures/installation.ts';

/** Neither UID exists on the test host. */
const victim = 54_323;
const attacker = 54_324;
const temporary = `/tmp/dsh-${victim}`;
const persistent = `/var/tmp/dsh-${victim}`;

describe('a private directory', { tags: ['root'] }, () => {
  const installation = prepareInstallation();
  const home = `${installation.directory}/home`;
  const decoy = `${installation.directory}/decoy`;

  beforeAll(() => installation.install());
  afterEach(() => {
    for (const path of [temporary, persistent, home, decoy]) {
      rmSync(path, { recursive: true, force: true });
    }
  });

  function make(path: string, owner: number, mode: number): void {
    mkdirSync(path, { recursive: true });
    chownSync(path, owner, owner);
    chmodSync(path, mode);
  }

  function run(line: string): { status: number | null; output: string } {
    make(home, victim, 0o700);
    const { prefix } = installation;
    const env = {
      PATH: `${prefix}/bin:${prefix}/lib/dsh/bin/slurm:/usr/bin:/bin`,
      HOME: home,
      DSH_AGENT_IDLE: '1',
    };
    const options = { uid: victim, gid: victim, cwd: '/', env, timeout: 60_000 };
    const { status, stdout } = spawnSync('sh', ['-c', `exec ${line} </dev/null 2>&1`], options);
    return { status, output: stdout.toString() };
  }

  const attacks = {
    'belongs to another user': (path: string) => make(path, attacker, 0o777),
    'is writable by others': (path: string) => make(path, victim, 0o777),
    'is readable by the group': (path: string) => make(path, victim, 0o750),
    'is a symbolic link': (path: string) => {
      make(decoy, victim, 0o700);
      mkdirSync(dirname(path), { recursive: true });
      symlinkSync(decoy, path);
    },
  };

  describe.each(Object.entries(attacks))('that %s', (_, attack) => {
    test.each([
      ['dshctl up --dry-run', temporary],
      ['dshctl down', temporary],
      ['dsh true', temporary],
      ['dsh --detach true', persistent],
      ['dshctl rerun --failed', persistent],
      ['dshctl logs 1', persistent],
      ['dshctl kill 1', persistent],
      ['squeue', persistent],
    ])('is rejected by %s', (line, path) => {
      attack(path);
      const { status, output } = run(line);
      expect(output.split('\n')).toEqual([expect.stringContaining(`${path} `), '']);
      expect(status).toBeGreaterThan(0);
      expect(readdirSync(path)).toEqual([]);
    });
  });

  test('planted by another user cannot make dshctl rerun run a command', () => {
    // A job that has failed, but would create the file in a rerun.
    make(decoy, victim, 0o700);
    run(`dsh -q --detach --sh 'test ! -e ${decoy} && touch ${home}/ran'`);
    expect(run('dshctl wait 1')).toEqual({ status: 1, output: 'dshctl: 1 failed with status 1\n' });
    rmSync(decoy, { recursive: true });
    make(persistent, attacker, 0o777);
    expect(run('dshctl rerun --failed')).toEqual({
      status: 1,
      output: `dshctl: ${persistent} belongs to user ${attacker}, not to you (${victim}); remove it\n`,
    });
    expect(existsSync(`${home}/ran`)).toBe(false);
  });
});
