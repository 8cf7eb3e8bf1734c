/** Tests that a directory listing skips no entry and keeps the order of the local node. */
import { describe } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testListings(lab: ScenarioLab): void {
  const options = { parent: '/opt' };
  lab.compare(scenarios, options);
  describe('as root', () => {
    lab.compare(scenarios, { ...options, user: 'root' });
  });
}

const scenarios: readonly Scenario[] = [
  {
    title: 'a listing returns each entry once, despite concurrent removals and listings',
    script: `mkdir q; (cd q; touch $(seq 1500)); $on python3 - <<'END'
import os
seen = []
for entry in os.scandir('q'):
    seen.append(entry.name); os.unlink(entry.path)
    if len(seen) == 100: os.listdir('q')
print(len(seen), len(set(seen)))
END`,
    expected: '1500 1500\n',
  },
  {
    title:
      'a listing resumes after its cached copy is replaced by one that ends on a page boundary',
    // With . and .., 254 short names fill exactly two pages of the kernel's cache.
    script: `mkdir q; (cd q; touch $(seq 1500)); $on python3 - <<'END'
import os
order = os.listdir('q'); reader = os.scandir('q'); seen = {next(reader).name}
for name in order[:-254]: os.unlink('q/' + name)
os.listdir('q')
print(set(order[-254:]) <= seen | {entry.name for entry in reader})
END`,
    expected: 'True\n',
  },
  {
    title: 'a listing also resumes in a read-only system directory',
    script: `mkdir q; export top=$PWD; (cd q; touch $(seq 1500)); cd; rm -f reading removed
      $on python3 - <<'END' &
import os, time
q = os.environ['top'] + '/q'
order = os.listdir(q); reader = os.scandir(q); seen = {next(reader).name}; os.mknod('reading')
while not os.path.exists('removed'): time.sleep(0.1)
os.listdir(q); os.listdir(q)
print(set(order[-254:]) <= seen | {entry.name for entry in reader})
END
      until [ -e reading ]; do sleep 0.1; done
      (cd $top/q; rm $(ls -U | head -n -254)); $on touch removed; wait`,
    expected: 'True\n',
  },
  {
    title: 'a listing needs no search permission',
    script: `mkdir q; touch q/f; chmod 444 q; $on ls q`,
    expected: 'f\n',
  },
  {
    title: 'a listing has the same order as on the local node, even after changes',
    script: `mkdir q; for round in 1 2 3; do
        (cd q; touch $(seq -f $round-%g 200); rm 1-$round); cmp <(ls -U q) <($on ls -U q) && echo same
      done`,
    expected: 'same\nsame\nsame\n',
  },
];
