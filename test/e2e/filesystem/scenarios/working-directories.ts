/** Tests commands whose working directory is below a system directory, which needs a mount. */
import { describe } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testWorkingDirectories(lab: ScenarioLab): void {
  const options = { parent: '/opt' };
  lab.compare(scenarios, options);
  describe('as root', () => {
    lab.compare(scenarios, { ...options, user: 'root' });
  });
}

const scenarios: readonly Scenario[] = [
  {
    title: 'a command keeps its working directory while others start in, above and below it',
    script: `echo hello >sibling; mkdir -p build/sub; cd build
      $on sh -c 'touch up; until [ -e down ]; do sleep 0.1; done; cat ../sibling; basename $(/bin/pwd -P)' &
      until [ -e up ]; do sleep 0.1; done
      for directory in . .. sub . /opt /usr; do (cd $directory; $on true); done; touch down; wait`,
    expected: 'hello\nbuild\n',
  },
  {
    title: 'parallel commands in one directory all reach its parent',
    script: `echo 'int x;' >a.c; mkdir build; cd build
      for i in $(seq 8); do $on gcc -c ../a.c -o $i.o & done; wait; ls | wc -l`,
    expected: '8\n',
  },
  {
    title: 'a command that starts in /etc hides no file from later ones',
    script: `(cd /etc; $on true); $on grep -c -m1 localhost /etc/hosts`,
    expected: '1\n',
  },
  {
    title: 'a directory that is removed and recreated is writable',
    script: `for i in 1 2 3; do mkdir build; (cd build; $on touch $i); ls build; rm -r build; done`,
    expected: '1\n2\n3\n',
  },
];
