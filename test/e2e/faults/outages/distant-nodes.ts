/** Checks where short commands and builds run when the other nodes are distant. */
import { availableParallelism } from 'node:os';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  const tags = ['tap-devices', 'make', 'gcc', 'libc6-dev'];

  beforeEach(async () => {
    await lab.host('h1').setLink('wifi');
    const listRtts = async () => {
      const status = await lab.check('dshctl status --json');
      const { nodes } = JSON.parse(status) as { nodes: { rttMs: number }[] };
      return nodes.filter(({ rttMs }) => rttMs >= 5);
    };
    await expect.poll(listRtts, { timeout: 60_000, interval: 500 }).toHaveLength(2);
  });
  afterEach(() => lab.host('h1').setLink('none'));

  test('a build warms nodes up first', {
    tags,
  }, async () => {
    // No node is warm. The recipes start together, and those that get
    // a local slot keep it until one has run elsewhere. If they slept meanwhile, the build throttle
    // would admit all others to the idle local CPUs.
    const count = availableParallelism() + 10;
    await lab.check(String.raw`rm -f /var/tmp/dsh-$UID/history
      for i in $(seq 0 ${count}); do seq 200 | sed "s/.*/int f&(int x) { return x * &; }/" >$i.c; done
      cat >Makefile <<'END'
all: $(patsubst %,%.o,$(shell seq ${count}))
%.o: %.c ; @echo $@ $$(hostname) >>log; gcc -O2 -MD -c $<; until [ $@ = 0.o ] || grep -qv h1 log; do :; done
END
      dsh-make 0.o; dsh-make -j${count}`);
    const log = lab.readFile('log')!.trim().split('\n');
    expect(new Set(log.map((line) => line.split(' ')[0])).size).toBe(count + 1);
    expect(log).toHaveLength(count + 1);
    expect(log[1]).toMatch(/ h1$/);
    expect(await lab.check('dshctl jobs --finished -n 100 --json')).not.toContain('sh -c :');
    expect(await lab.check('ls *.d | wc -l')).toBe(String(count + 1));
  });

  test('dshctl and -vv show the round-trip time, and which nodes are warm', { tags }, async () => {
    const explanation = await lab.run('dsh -H h2 true; dsh -vv -H h2 true');
    expect(explanation.stderr).toMatch(/^dsh: h2 .* [\d.]+ms +yes .* link \d/m);
    expect(await lab.check('dshctl status')).toMatch(/^h2 .* [\d.]+ms +yes /m);
    // Another agent would start cold, and dshctl must not start one.
    const status = await lab.check('DSH_AGENT=$PWD/agent dshctl status; ! test -e agent');
    expect(status).toMatch(/^h2 .* [\d.]+ms +no /m);
  });

  test('a compilation runs locally while a node warms up', { tags }, async () => {
    await lab.check(String.raw`rm -f /var/tmp/dsh-$UID/history
      seq 200 | sed "s/.*/int f&(int x) { return x * &; }/" >main.c
      echo 'all: ; gcc -O -c main.c' >Makefile; dsh-make; dsh-make`);
    expect(await lab.check('dshctl jobs --finished -n 1')).toMatch(/ h1 .* gcc -O -c main\.c/);
    const getStatus = () => lab.check('dshctl status');
    await expect.poll(getStatus, { timeout: 60_000 }).toMatch(/^h[23] .* [\d.]+ms +yes /m);
  });
}
