/** Tests that remote file watchers see the changes that their node has not made. */
import { copyFileSync } from 'node:fs';
import { execa } from 'execa';
import { beforeAll, expect, test } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testFileWatchers(lab: ScenarioLab): void {
  beforeAll(async () => {
    const { shared } = lab.hosts;
    copyFileSync(`${import.meta.dirname}/../fixtures/print-events.c`, `${shared}/print-events.c`);
    const copy = 'cp -al node_modules $0 || cp -an node_modules $0';
    await execa('sh', ['-c', copy, shared]);
    await lab.runAsRoot('h1', `gcc -o /usr/local/bin/print-events ${shared}/print-events.c`);
  });
  lab.compare(scenarios);

  test.each(programs)('%s sees edits, renaming saves and new files', async (_, script) => {
    const output = await lab.runThroughDsh(
      `mkdir -p project/src node_modules; ln -s ${lab.hosts.shared}/node_modules/* node_modules
      PATH=${lab.hosts.shared}/node_modules/.bin:$PATH; cd project; echo '{"type":"module"}' >package.json
      ${script}
      # chokidar drops a change that comes within 50 ms of the previous one.
      change() { sleep 0.3; text $1 >$2; $3; wait_for shows $1 || cat ../log; }
      text first >src/a.test.ts; : >../log; $on $watcher >../log 2>&1 </dev/null &
      wait_for shows first && wait_for is_ready || cat ../log
      change edited src/a.test.ts
      change saved src/new 'mv src/new src/a.test.ts'
      change again src/a.test.ts
      change added src/b.test.ts
      mkdir src/sub; change nested src/sub/c.test.ts
      grep '^dsh:.*watch' ../log; kill $!; wait; echo done`,
    );
    expect(output).toBe('done\n');
  });
}

/** `shows WORD` succeeds once the program has processed the source that `text WORD` prints. */
const programs = [
  [
    'tsc -w',
    `watcher='tsc -w --noEmit'; echo '{"compilerOptions":{"lib":["es5"]}}' >tsconfig.json
    text() { echo "$1;"; }; shows() { grep -q "name '$1'" ../log; }
    is_ready() { grep -q Watching ../log; }`,
  ],
  [
    'vitest',
    `watcher='vitest --watch --globals'
    text() { echo "test('t', () => { throw Error('$1') })"; }
    shows() { sed -n "/Error.*: $1/,\\$p" ../log | grep -q Watching; }; is_ready() { :; }`,
  ],
  [
    'vite',
    `watcher='vite --host 127.0.0.1'; echo "import.meta.glob('./src/**/*.ts')" >all.js
    text() { echo "$1();"; }; is_ready() { grep -q reload ../log || ! touch src/a.test.ts; }
    get() ( exec 3<>/dev/tcp/127.0.0.1/5173; printf 'GET %s HTTP/1.0\\r\\nHost: localhost\\r\\n\\r\\n' $1 >&3; cat <&3 ) 2>/dev/null
    shows() { for path in $(get /all.js | grep -o '/src/[a-z/.]*ts' | sort -u); do get $path; done | grep "^$1" >/dev/null; }`,
  ],
];

/** `step COMMAND EVENT` makes a change, waits for its last event, and prints the distinct events. */
const steps = `watch() { $on print-events "$@" >>log & wait_for grep -qs ready log; : >log; }
  step() { eval "$1"; wait_for grep -q "$2" log; grep -v '~$' log | sort -u | xargs; : >log; }`;

const scenarios: readonly Scenario[] = [
  {
    title: 'a directory that was never read reports each change, and the files stay as they are',
    script: `${steps}; mkdir d; echo 1 >d/f; watch d
      step 'echo 2 >>d/f' close; step 'echo 3 >>d/f' close
      step 'touch -hd @5 d/f; ctime=$(stat -c %z d/f)' attrib
      step 'mkdir d/sub' create; step 'rmdir d/sub' delete
      step ': >g; mv g d' moved; step 'rm d/g; $on test -e d/g' delete
      step '\${on:+$on --localhost=node} ln -s f d/other-mount' create
      $on sh -c 'mkdir d/own; rmdir d/own'; mkdir d/last; wait_for grep -q last log; xargs <log
      $on ls -A d | xargs; $on cat d/f | xargs; stat -c %Y d/f; [ "$ctime" = "$(stat -c %z d/f)" ] || echo changed
      kill $!`,
    expected: `close:f modify:f\nclose:f modify:f\nattrib:f\ncreate:sub\ndelete:sub\nmoved:g\ndelete:g
create:other-mount\ncreate:own delete:own create:last\nf last other-mount\n1 2 3\n5\n`,
  },
  {
    title: 'a watch on another disk reports edits, replacement and removal of the file itself',
    script: `${steps}; mount_tmpfs disk 1m; mkdir disk/d; echo 1 >disk/f; watch disk/f disk/d
      step 'echo 2 >>disk/f' close; step 'echo 3 >>disk/f' close
      step 'echo 4 >disk/new; mv disk/new disk/f' gone; step 'rmdir disk/d' gone; $on cat disk/f; kill $!`,
    expected: 'close: modify:\nclose: modify:\nattrib: gone:\ngone:\n4\n',
  },
  {
    title: 'other processes never see what the replay creates or removes',
    script: `${steps}; mkdir d; echo text >d/f; watch d 2>/dev/null
      $on sh -c ': >started; until [ -e stop ]; do cat d/f; done' 2>&1 | grep -v Stale | sort -u &
      wait_for test -e started
      for i in $(seq 100); do echo text >d/new; mv d/new d/f; rm -rf d/sub; mkdir d/sub; done
      mkdir d/last; wait_for grep -q last log; touch stop; wait $!
      $on touch d/sub/g; $on find d | sort | xargs; kill %1`,
    expected: 'text\nd d/f d/last d/sub d/sub/g\n',
  },
  {
    title: 'a backlog of events does not disturb a new command',
    script: `${steps}; mkdir d; watch d 2>/dev/null; (cd d; touch {1..1000}; mkdir new; cp /bin/dash .; touch last
      cd new; $on ../dash -c 'until grep -q last ../../log; do /bin/pwd >/dev/null; done; basename "$(readlink /proc/$$/exe)"')
      kill $!`,
    expected: 'dash\n',
  },
  {
    title: 'a command whose events cannot be delivered gets one notice',
    script: `${steps}; watch /usr/local/share 2>errors
      as_root mkdir /usr/local/share/{a,b}; as_root rmdir /usr/local/share/{a,b}
      $on true; kill $!; wait; grep -c '^dsh: .*watches' errors`,
    expected: '0\n',
    expectedThroughDsh: '1\n',
  },
];
