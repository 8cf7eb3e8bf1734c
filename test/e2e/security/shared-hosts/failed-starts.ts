/** Tests that a process that cannot be started fails only the operation that needed it. */
import { expect, test } from 'vitest';
import type { BareHosts } from '../../../fixtures/bare-hosts.ts';

const manyCalls = `import { run } from '/usr/local/lib/dsh/dist/index.js';
const calls = Array.from({ length: 100 }, () => run('true', { host: 'h2' }));
const outcomes = (await Promise.allSettled(calls)).map(({ reason }) => reason?.code ?? reason ?? 'ran');
console.log([...new Set(outcomes)].sort().join());`;

/** Defines the tests. */
export default function testFailedStarts(hosts: BareHosts): void {
  test('the API rejects the calls for which it lacks descriptors, and kills nobody', async () => {
    const output = await hosts.check(`cat >many.mjs <<'END'\n${manyCalls}\nEND
      dsh -q -H h2 true; ulimit -n 128; setsid -w bash -c 'node many.mjs; echo survived'`);
    expect(output).toBe('EMFILE,ran\nsurvived');
  });

  test('a cluster starts although PATH ends with a file', async () => {
    const script = 'PATH=$PATH:/usr/bin/python3; dshctl up h2 >/dev/null; dsh -H h2 hostname';
    expect(await hosts.check(script)).toBe('h2');
  });

  test('a system error names the operation and the path', async () => {
    const { stderr } = await hosts.run(`echo h1 >cluster; touch file
      dshd --name h1 --file cluster --auth none --socket $PWD/file/dshd.sock`);
    expect(stderr).toMatch(/^dshd: cannot \w+ \/home\/anna\/file\/\S+: not a directory/m);
  });
}
