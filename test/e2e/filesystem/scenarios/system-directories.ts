/** Tests that `/etc`, `/var` and `/opt` are read-only, but otherwise like any other directory. */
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
