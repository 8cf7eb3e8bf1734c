/** Tests that dsh explains a long wait for the link, and nothing else, and that `-v` accounts for it. */
import { afterEach, describe, expect, test } from 'vitest';
import type { LinkName } from '../../../../tools/lab/link.ts';
import type { ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Takes 250 round trips, which is 7.5 s on the VPN. */
const CHANGE = 'for i in {1..250}; do chmod 7$((i % 8))0 .; done';
const CHANGES_NOTICE =
  /^dsh: h2 \(\d+ms away\) waits for the network at each file that this command changes; .*--node-dir DIR or --sync\n$/;

/** Defines the tests. */
export default function testDelayNotices(lab: ScenarioLab): void {
  /** Runs a script on a link that has changed since the node was warmed up, as a laptop's does. */
  async function runOn(link: LinkName, script: string): Promise<string> {
    await lab.runThroughDsh(`$on bash -c 'chmod 755 .; flock . cksum </dev/null; sleep 0'`);
    await lab.hosts.lab.host('h1').setLink(link);
    return lab.runThroughDsh(script, { hasDelayNotices: true });
  }

  describe('a notice', { tags: ['tap-devices'] }, () => {
    afterEach(() => lab.hosts.lab.host('h1').setLink('none'));

    test('names the remedy for many changes, once, and not to a command alongside', async () => {
      const script = `$on bash -c 'read' < <(sleep 1; wait_for test -e done; echo) &
        $on bash -c '${CHANGE}; ${CHANGE}'; touch done; wait $!`;
      expect(await runOn('vpn', script)).toMatch(CHANGES_NOTICE);
    });

    test('asks for patience while the cache is being filled', async () => {
      const script = 'head -c 20M /dev/urandom >data; $on cksum data | cmp - <(cksum data)';
      expect(await runOn('vpn', script)).toMatch(
        /^dsh: h2 \(\d+ms away\) is filling its cache .*please wait.*\n$/,
      );
    });

    test('comes from only one recipe of a build', async () => {
      const script = String.raw`echo '${CHANGE}' >change
        printf 'all: a b c\na b c: ; @dsh -H h2 bash change\n' >Makefile; make -j2`;
      expect(await runOn('vpn', script)).toMatch(CHANGES_NOTICE);
    });

    test('is not about sleeping, or waiting for a lock', async () => {
      const script = `touch lock; flock lock sh -c 'touch held; sleep 7' & wait_for test -e held
        $on bash -c 'touch a; flock lock sleep 6; rm a; echo done'`;
      expect(await runOn('vpn', script)).toBe('done\n');
    });

    test('does not blame a fast link, even if it is saturated', async () => {
      const script = '$on dd if=/dev/urandom of=data bs=1M count=900 status=none; rm data';
      expect(await runOn('lan', script)).toBe('');
    });
  });

  test('-v ends with the round trips and the bytes of its own command', async () => {
    const output = await runOn(
      'none',
      `head -c 3M /dev/urandom >input; $on sh -c 'until [ -e done ]; do chmod 755 .; done' &
      $on -v bash -c '${CHANGE}; cksum input >/dev/null; head -c 1M /dev/zero >output
        cat >/dev/null; head -c 4M /dev/zero; echo last >&2' < <(head -c 2M /dev/zero) 2>&1 | tail -c 200 | tr -d '\\0'
      touch done; wait`,
    );
    const summary =
      /^last\ndsh: h2: waited for (\d+) round trips; sent 5(\.\d+)?MiB, received 5(\.\d+)?MiB\n$/;
    expect(output).toMatch(summary);
    const roundTripCount = Number(summary.exec(output)![1]);
    expect(roundTripCount).toBeGreaterThanOrEqual(250);
    expect(roundTripCount).toBeLessThan(350);
  });
}
