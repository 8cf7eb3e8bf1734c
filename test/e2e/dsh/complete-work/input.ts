/** Checks that a remote command consumes only what it reads of a pipe or a socket on its stdin. */
import { expect, test } from 'vitest';
import type { BareHosts } from '../../../fixtures/bare-hosts.ts';

/** Defines the tests. */
export default function defineTests({ check, run }: BareHosts): void {
  test('a loop keeps its input, and a filter gets all of it', async () => {
    const script = String.raw`dsh -qH h2 true
      seq 4 | while read -r n; do dsh -H h2 echo $n; done | xargs
      while read -r n; do dsh -H h2 echo $n; done <<<$'1\n2\n3' | xargs
      seq 3 | { dsh -H h2 --sh 'read -r n; echo $n'; cat; } | xargs
      printf 'dsh -H h2 true\necho after\n' | bash
      head -c 1M /dev/zero | { dsh -H h2 head -c 65535 >/dev/null; wc -c; }
      head -c 50M /dev/urandom >random; cat random | dsh -H h2 cat | cmp - random
      yes | dsh -H h2 head -1
      { sleep 0.3; echo a; sleep 0.3; echo b; } | dsh -H h2 cat /dev/stdin | xargs
      seq 2 | dsh -H h1 --timeout 60 cat | xargs`;
    const lines = ['1 2 3 4', '1 2 3', '1 2 3', 'after', '983041', 'y', 'a b', '1 2'];
    expect((await check(script)).split('\n')).toEqual(lines);
  });

  test('a socket keeps its unread input', async () => {
    const script = String.raw`cat >parent.js <<'END'
const input = '1\n2\n' + 'x'.repeat(3e6);
const script = 'dsh -qH h2 true; dsh -H h2 --sh "read n; echo \\$n"; read n; dsh -H h2 wc -c';
process.stdout.write(require('child_process').execSync(script, { input }));
END
      node parent.js`;
    expect(await check(script)).toBe('1\n3000000');
  });

  test('concurrent commands can share a pipe unless they get the same data', async () => {
    const script = `dsh -qH h2 true
      seq 3 | { for _ in 1 2 3 4; do dsh -H h2 sleep 0.2 <&0 || echo failed & done; wait; xargs; }
      mkfifo in; exec 5<>in; echo 1 >&5
      dsh -H h2 bash -c 'until read -t 0; do sleep 0.05; done; : >sent
        until [ -e taken ]; do sleep 0.05; done; read -r n' <in 5>&- &
      wait_for test -e sent; read -r n <&5; : >taken; wait $!; echo $?`;
    expect(await run(script)).toMatchObject({
      stdout: '1 2 3\n1\n',
      stderr: expect.stringContaining('descriptor 0: another process used it at the same time'),
    });
  });
}
