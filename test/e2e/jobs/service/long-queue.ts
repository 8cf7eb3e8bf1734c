/** Checks that a command's requests do not grow with the number of jobs that it names. */
import { beforeAll, describe, expect, test } from 'vitest';
import { addProgram } from '../../../fixtures/scenario-lab.ts';
import type { ServiceLab } from '../fixtures/service-lab.ts';

/** `count ARGS` prints how many connections and processes `dshctl ARGS` has made. */
const functions = `count() {
  strace -qq -o trace -e trace=connect,clone,fork,vfork -e signal=none dshctl "$@" >output 2>&1 || :
  grep -cE '^(connect|clone|v?fork)\\(' <(grep -v CLONE_THREAD trace)
}
count_all() {
  echo $(count wait --timeout 0.1 "$@") $(count logs "$@") $(count kill "$@") $(count rerun "$@") \\
    $(count wait --all --timeout 0.1) $(count kill "$@") $(count clean "$@")
}
`;

/** Defines the tests. */
export default function defineTests(lab: ServiceLab): void {
  describe('under strace', { tags: ['strace'] }, () => {
    beforeAll(() => addProgram(lab.hosts, 'strace'));

    test.each(['h1', 'h3'])('2 and 20 jobs of %s take the same requests', async (host) => {
      const counts = [];
      for (const size of [2, 20]) {
        const ids = await lab.check(
          `rm -rf ~/queue; mkdir ~/queue; cd ~/queue; PATH=~/.local/lib/dsh/bin:$PATH
          first=$(dsh -q --detach sleep 600)
          for _ in $(seq ${size}); do echo ${host}:$(dsh -q --detach --after $first true); done`,
          { host },
        );
        counts.push(await lab.check(`${functions} count_all ${ids.replaceAll('\n', ' ')}`));
        expect(lab.readFile('output')!.match(/^deleted job/gm)).toHaveLength(size);
        await lab.check('~/.local/bin/dshctl kill --all; ~/.local/bin/dshctl wait --all || :', {
          host,
        });
      }
      expect(counts[0]).toMatch(/^[1-9]\d*( [1-9]\d*){6}$/);
      expect(counts[1]).toBe(counts[0]);
    });
  });

  test('the first failed job on the command line gives the status, across nodes', async () => {
    const submit = (statuses: string): string =>
      `for status in ${statuses}; do ~/.local/bin/dsh -q --detach --sh "exit $status"; done`;
    await lab.check(submit('0 3'));
    const [ok, failed] = (await lab.check(submit('0 4'), { host: 'h3' })).split('\n');
    expect(await lab.run(`dshctl wait h3:${ok} 1 h3:${failed} 2`)).toMatchObject({ status: 4 });
    expect(await lab.run(`dshctl wait h3:${ok} 2 h3:${failed} 1`)).toMatchObject({ status: 3 });
  });
}
