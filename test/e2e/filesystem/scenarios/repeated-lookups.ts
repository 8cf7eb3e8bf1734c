/**
 * Tests that a node which refuses `mkdir` by itself does so only while the directory exists. It
 * takes three refusals in a row until the node has answered one.
 */
import { expect, test } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testRepeatedLookups(lab: ScenarioLab): void {
  lab.compare(scenarios);

  test.for([
    ['a relative path', 'a/b/c'],
    ['an absolute path', '$PWD/a/b/c'],
    ['a path on another disk', 'disk/a/b'],
    ['a path in a directory of the node', 'kept/a/b'],
  ])('50 times mkdir -p of %s take at most 30 round trips', async ([, path]) => {
    const output = await lab.runThroughDsh(`mount_tmpfs disk 1m; mkdir -p ${path}
      run() { $on "$@" --node-dir kept bash -c 'for i in {1..50}; do mkdir -p ${path}; done' 2>&1; }
      run >/dev/null; run -v | tail -n 1`);
    expect(Number(/waited for (\d+) round trip/.exec(output)?.[1]), output).toBeLessThanOrEqual(30);
  });

  test("the file server frees a directory that the node's kernel has forgotten", async () => {
    const count = `count() { ls -l $(servers | sed 's,.*,/proc/&/fd,') | grep -c "$PWD/d"; }`;
    const output = await lab.runThroughDsh(`${count}; is_freed() { [ $(count) = 0 ]; }
      mkdir d{1..20}; $on bash -c 'for i in {1..5}; do mkdir -p d*; done'; count
      $on bash -c 'rmdir d*'; wait_for is_freed`);
    expect(output).toBe('20\n');
  });
}

/** Runs `first` in a command, then `local` on the caller, and then `second` in the same command. */
function takeTurns(first: string, local: string, second: string): string {
  return `coproc $on bash -c 'exec 2>/dev/null; ${first}; echo; read; ${second}'
    exec 8<&\${COPROC[0]}; read <&8; ${local}; echo >&\${COPROC[1]}; cat <&8; wait`;
}

const refuse = 'for i in 1 2 3 4; do mkdir d; done';

/** Changes the directory `d` while other processes are refused its name, and counts the stale results. */
const changeBesideRefusals = `import os
def refuse(requests, responses):
    while os.read(requests, 1) == b'1':
        for _ in range(3):
            try: os.mkdir('d')
            except FileExistsError: pass
        os.write(responses, b'.')
    os._exit(0)
helpers = [(os.pipe(), os.pipe()) for _ in range(3)]
for requests, responses in helpers:
    if os.fork() == 0: refuse(requests[0], responses[1])
stale_count = 0
for index in range(6000):
    for requests, _ in helpers: os.write(requests[1], b'1')
    (os.rmdir if index % 2 else os.mkdir)('d/e')
    for _, responses in helpers: os.read(responses[0], 1)
    stale_count += os.stat('d').st_nlink != 3 - index % 2
for requests, _ in helpers: os.write(requests[1], b'0')
print(stale_count)`;

const scenarios: readonly Scenario[] = [
  {
    title: 'mkdir succeeds after a local rmdir',
    script: `mkdir d; ${takeTurns(refuse, 'rmdir d', 'mkdir d && echo made')}`,
    expected: 'made\n',
  },
  {
    title: 'mkdir -p enters the directory that has replaced the old one',
    script: `mkdir d; ${takeTurns(refuse, 'mv d old; mkdir d; echo new >d/f', 'mkdir -p d/e; cat d/f')}
      echo d/* old/*`,
    expected: 'new\nd/e d/f old/*\n',
  },
  {
    title: 'mkdir succeeds after the command has removed or renamed the directory',
    script: `mkdir d; $on bash -c 'exec 2>/dev/null; ${refuse}; rmdir d; mkdir d && echo made
      ${refuse}; mv d e; mkdir d && echo made'; echo *`,
    expected: 'made\nmade\nd e\n',
  },
  {
    title: 'a refusal does not bring back old attributes',
    script: `mkdir -m 755 d; ${takeTurns(
      `${refuse}; chmod 750 d; mkdir d/e; ${refuse}; stat -c %a d >seen`,
      'chmod 711 d; touch -d @5 d',
      `${refuse}; cat seen; stat -c "%a %Y" d`,
    )}`,
    expected: '750\n711 5\n',
  },
  {
    title: "a refusal in another process does not undo a command's own change",
    script: `mount_tmpfs disk 1m; cd disk; mkdir d; $on python3 -IS - <<'END'\n${changeBesideRefusals}\nEND`,
    expected: '0\n',
  },
  {
    title: 'a directory is a lock between two machines',
    script: `count='for i in $(seq 30); do
        until mkdir lock 2>/dev/null; do sleep 0.01; done
        number=$(cat count); sleep 0.03; echo $((number + 1)) >count; rmdir lock; sleep 0.02
      done'
      echo 0 >count; $on sh -ec "$count" & sh -ec "$count"; wait $! && cat count`,
    expected: '60\n',
  },
];
