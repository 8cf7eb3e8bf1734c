/** Tests that `/etc`, `/var` and `/opt` are read-only, but otherwise like any other directory. */
import { expect, test } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testSystemDirectories(lab: ScenarioLab): void {
  for (const parent of ['/etc', '/var/lib', '/opt']) {
    const setup = `ln -s $(mktemp -d -p ${parent}) system; chmod 755 system/
      echo data >system/f; chown -R $user: system/`;
    lab.compare(
      scenarios.map((each) => ({ ...each, title: `in ${parent}, ${each.title}` })),
      { setup },
    );
  }

  test.for([
    ['a hard link', 'ln $programs/f alias/f'],
    ['a bind mount', 'mount --bind $programs alias'],
  ] as const)('cp does not empty a file of a program directory through %s', async ([, alias]) => {
    const setup = `programs=$(mktemp -d -p /usr/local); chmod 755 $programs; echo data >$programs/f
      ln -s $programs system; mkdir alias; chown -R $user: system/ alias; ${alias}`;
    const output = await lab.runThroughDsh('$on cp system/f alias/f || cat system/f', { setup });
    await lab.runAsRoot('h1', "findmnt -rno TARGET | sed -n '/alias$/p' | xargs -r umount -l");
    expect(output).toMatch(/^data\n/);
  });
}

const scenarios: readonly Scenario[] = [
  {
    title: 'cp recognizes a hard link to its source',
    script: 'ln system/f g; $on cp system/f g; cat g',
    expected: "data\ncp: 'system/f' and 'g' are the same file\n",
  },
  {
    title: 'a lock excludes other machines',
    script: `try() { $1 $on sh -c 'flock -n 0 <system/f; echo $?'; }; try 'flock -o system/f'; try`,
    expected: '1\n0\n',
  },
  {
    title: 'an SQLite reader cannot see a half-finished transaction',
    script: `python3 -IS - $on <<'END' 2>&1 | grep -oE 'database is locked|^rows.*'
import os, sqlite3, sys
reader = 'import sqlite3; print("rows", *sqlite3.connect("system/db", 0).execute("select count(*) from t"))'
command = [*sys.argv[1:], 'python3', '-ISc', reader]
db = sqlite3.connect('system/db', isolation_level=None)
db.executescript('create table t(x); begin exclusive; insert into t values (1)')
os.spawnvp(os.P_WAIT, command[0], command)
db.execute('commit')
os.spawnvp(os.P_WAIT, command[0], command)
END`,
    expected: 'database is locked\nrows (1,)\n',
  },
  {
    title: 'directories are on the device of /',
    script: '$on stat -c %d / system/ | uniq | wc -l',
    expected: '1\n',
  },
  {
    title: 'files cannot be changed',
    script: `$on sh -c 'echo new >system/f; mkdir system/d; chmod 600 system/f; rm system/f' 2>&1 |
      grep -c Read-only; ls system/`,
    expected: '0\nd\n',
    expectedThroughDsh: '4\nf\n',
  },
];
