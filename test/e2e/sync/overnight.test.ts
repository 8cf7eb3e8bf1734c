/** Tests that a `dsh --sync` command keeps running while the laptop sleeps. */
import { describe, expect, test } from 'vitest';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';
import { parseLabels } from '../../fixtures/labels.ts';

/** Prints 4 MB, which is about an hour of a progress bar. */
const PRINT = 'seq -f %099g 40000';
const TRAIN = `touch /tmp/started; until [ -e /tmp/asleep ]; do sleep 0.1; done
  ${PRINT}; echo saved >model; touch /tmp/trained`;

describe('while the laptop sleeps', { tags: [...syncTags, 'nftables'] }, () => {
  const { run, sudo, getHosts } = useSyncHosts(['small']);

  /** Runs a script that starts `train.sh`, and cuts the laptop off from then until `night` ends on the node. */
  async function runOvernight(script: string, night: string, node = 'pod') {
    const laptop = getHosts().lab.host('laptop');
    await sudo(node, 'rm -f /tmp/started /tmp/asleep /tmp/trained');
    const result = run(`echo '${TRAIN}' >train.sh\n${script}`);
    const early = await Promise.race([sudo(node, waitFor('test -e /tmp/started')), result]);
    expect(early, 'the command has ended before the night').toBe('');
    await laptop.cut();
    try {
      await sudo(node, `set -e; touch /tmp/asleep; ${night}`);
    } finally {
      await laptop.mend();
    }
    return result;
  }

  test('a detached job finishes, and its log is complete', async () => {
    const { stdout, stderr } = await runOvernight(
      `job=$($S --detach sh train.sh); dshctl wait $job; label status echo $?; label model cat model
      label log; dshctl logs $job | grep -v dsh: | cmp - <(${PRINT}) && echo complete`,
      waitFor('test -e /tmp/trained'),
    );
    expect(parseLabels(stdout), stderr).toEqual({ status: '0', model: 'saved', log: 'complete' });
  });

  test('so does a command on a terminal', async () => {
    const { stdout, stderr } = await runOvernight(
      String.raw`$S -t sh train.sh </dev/null | tr -d '\r' | cmp - <(${PRINT}) && echo complete`,
      waitFor('test -e /tmp/trained'),
    );
    expect(stdout, stderr).toBe('complete');
    expect(stderr).not.toContain('had to wait');
  });

  test('a job that times out keeps its log', async () => {
    const { stdout, stderr } = await runOvernight(
      `job=$($S --detach --timeout 20 --sh 'echo $$ >/tmp/pid; . ./train.sh; exec sleep 1000'); dshctl wait $job; label status echo $?
      label log; dshctl logs $job | grep -v dsh: | cmp - <(${PRINT}) && echo complete`,
      `${waitFor('test -e /tmp/trained')}; ${waitFor('! kill -0 $(cat /tmp/pid) 2>&-')}`,
    );
    expect(parseLabels(stdout), stderr).toEqual({ status: '124', log: 'complete' });
  });

  test('a command waits rather than fill the disk, and dsh says for how long', async () => {
    await sudo(
      'small',
      'uid=$(id -u anna); mkdir /var/tmp/dsh-$uid; mount -t tmpfs -o size=20m,mode=700,uid=$uid none /var/tmp/dsh-$uid',
    );
    const findSpool = "find /proc/[0-9]*/fd -lname '*/spool.*' 2>&-";
    const { stdout, stderr } = await runOvernight(
      `dsh --sync -H small sh train.sh | cmp - <(${PRINT}) && echo complete`,
      `${waitFor(`${findSpool} | grep -q .`)}; sleep 5; test ! -e /tmp/trained
      test $(stat -L -c %s $(${findSpool})) -le $((2 << 20))`,
      'small',
    );
    expect(stdout, stderr).toBe('complete');
    expect(stderr).toMatch(/^dsh: small: the command had to wait [\d.m]+s during the outage, /m);
  });
});

/** Returns a script that retries a command for up to a minute, and fails after that. */
function waitFor(command: string): string {
  return `i=0; until ${command}; do [ $((i += 1)) -lt 600 ] || exit 1; sleep 0.1; done`;
}
