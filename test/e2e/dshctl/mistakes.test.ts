/** Tests that a mistake gets a message with the remedy, and that no error belongs to another command. */
import { afterEach, describe, expect, onTestFinished, test } from 'vitest';
import { bareHostsTags, useBareHosts } from '../../fixtures/bare-hosts.ts';
import { readDocSection } from '../../fixtures/doc-section.ts';

describe('mistakes', { tags: bareHostsTags }, () => {
  const hosts = useBareHosts();
  const { check, run, sudo } = hosts;

  /** Expects a command of anna's to fail with one line, and without output. */
  async function expectRefusal(command: string, pattern: RegExp, status = 125): Promise<void> {
    const result = await run(command);
    expect({ ...result, lines: result.stderr.split('\n') }, command).toMatchObject({
      status,
      stdout: '',
      lines: [expect.stringMatching(pattern), ''],
    });
  }

  /** Mounts something over a path of a host until the test ends. */
  async function cover(host: string, path: string, source: string): Promise<void> {
    await sudo(host, `mount ${source} ${path}`);
    onTestFinished(async () => void (await sudo(host, `umount -l ${path}`)));
  }

  describe('an excluded name that is no node', () => {
    const suggestion = /exclude: unknown node h22; did you mean h2\?/;
    const makefile = String.raw`printf 'all: a b c\na b c:\n\t@$(RUN) true\n' >Makefile`;

    test('is refused in every kind of command', async () => {
      await check(`dshctl up h2; mkdir project; cd project; git init -q; ${makefile}`);
      for (const command of [
        'dsh -x h1,h22 echo ran',
        'dsh -x h22 --fallback=local echo ran',
        'dsh -x h22 --detach echo ran',
        'dsh -x h22 --detach=h2 echo ran',
        'dsh-make --dsh-exclude=h22',
      ]) {
        await expectRefusal(`cd project; ${command}`, suggestion);
      }
      expect(await check('dshctl jobs --finished --json')).toBe('{"jobs":[]}');
    });

    test("gets a hint if it is a path, as in rsync's --exclude, even without a cluster", async () => {
      const command = 'mkdir -p project/data; cd project; dsh --sync -H h2 --exclude data echo ran';
      await expectRefusal(command, /--exclude takes nodes; .* dshctl uninclude PATH/);
      expect(await check('dsh --no-mount -H h2,h3 -x h2 hostname')).toBe('h3');
    });

    test('gets one notice per command or build if it is in DSH_EXCLUDE', async () => {
      const notice = 'dsh: DSH_EXCLUDE: unknown node gone; run dshctl status to list the nodes';
      await check(`dshctl up h2; ${makefile}`);
      const exclude = 'export DSH_EXCLUDE=h1,gone';
      expect(await check(`${exclude}; dsh hostname`)).toBe(`${notice}\nh2`);
      expect(await check(`${exclude}; make -j3 RUN=dsh`)).toBe(notice);
      expect(await check(`${exclude}; dsh-make -j3 RUN='sleep 0.3;'`)).toBe(notice);
      expect(await check(`${exclude}; dshctl logs -f $(dsh --detach hostname)`)).toBe(
        `${notice}\nh2`,
      );
    });

    test('is told from a node even while the daemon is down', async () => {
      await sudo('h1', `mkdir /etc/dsh; printf 'h1\\nh2 2 # slow\\n' >/etc/dsh/cluster`);
      onTestFinished(async () => void (await sudo('h1', 'rm -r /etc/dsh')));
      expect(await check('dsh --no-mount -H h3 -x h2 hostname')).toBe('h3');
      expect(await check('dsh -H h2 hostname'), 'a node stays trusted').toBe('h2');
      await expectRefusal('dsh -H h3 -x h22 hostname', suggestion);
    });

    test('does not fail a job whose node has left since its submission', async () => {
      await check(`dshctl up h2 h3; PATH=/usr/local/lib/dsh/bin/slurm:$PATH
        dsh --detach -H h1 --sh 'until [ -e go ]; do sleep 0.1; done'
        dsh --detach --after 1 -x h1,h3 hostname; sbatch -d afterok:1 -x h1,h3 -o out --wrap hostname
        echo 'all:; dsh -x h3 true' >Makefile; dsh --detach --after 1 -H h1 dsh-make --dsh-exclude=h3
        dshctl down h3; touch go; dshctl wait 2 3 4; dshctl rerun 2; dshctl wait 2`);
      expect(await check('{ dshctl logs 2; cat out; } | grep -x h.')).toBe('h2\nh2\nh2');
    });
  });

  test.each([
    ['a host outside the cluster', 'dshctl up; dshctl trust h3', 'dsh -H h3 true'],
    ['a node', 'dshctl up h3', 'dsh -H h3 true'],
    ['a node that placement has chosen', 'dshctl up h3', 'dsh -x h1 true'],
  ])('a failure on %s is not the error of later commands', async (_, up, command) => {
    await check(`${up}; pkill -f agent[.]cjs || :; wait_for eval '! pgrep -f agent[.]cjs'`);
    await cover('h3', '/dev/fuse', '--bind /dev/null');
    await expectRefusal(command, /h3.*(mount|FUSE)/);
    expect(await run('dsh -q --gpus 8 true')).toMatchObject({
      status: 125,
      stderr: 'dsh: unsatisfiable request for 8 GPUs: more than any node has\n',
    });
  });

  test('a spelling of another tool gets the one that works', async () => {
    await expectRefusal('dshctl up h2,h3', /: dshctl up h2 h3$/, 2);
    await expectRefusal('dsh -H anna@h2:22 true', /did you mean ssh:\/\/anna@h2:22\?/);
    await check('dshctl trust ssh://anna@h2:22');
    expect(await check('dsh -H ssh://anna@h2:22 hostname')).toBe('h2');
    expect((await run('dshctl up h2:22')).stdout).toMatch(/FAILED: .* write ssh:\/\/h2:22$/m);
  });

  describe('dshctl kill -s KILL leaves nothing of a local job', () => {
    const countLeft = 'pgrep -fxc "sleep 777" || :';
    const kill = (start: string): string => `${start}
      wait_for eval '[ $(${countLeft}) -gt 20 ]'
      dshctl kill -s KILL $(dshctl jobs | awk '/running/ { print $1 }'); wait || :`;
    const forks = 'while :; do sleep 777 & (sleep 777 &); setsid -f sleep 777; sleep 0.005; done';

    test.each([
      ['from a script', `dsh -H h1 sh -c '${forks}' &>/dev/null &`],
      ['from an interactive shell', `set -m; dsh -H h1 sh -c '${forks}' &>/dev/null &`],
      ['at the end of a pipeline', `set -m; : | dsh -H h1 sh -c '${forks}' &>/dev/null &`],
    ])('that forks, %s', async (_, start) => {
      await check(`dshctl up; ${kill(start)}`);
      await check(`wait_for eval '[ $(${countLeft}) = 0 ]'`);
    });

    test('but spares the others in its process group', async () => {
      const orphan = '(sleep 888 &>/dev/null &)';
      const start = `set -m; { ${orphan}; exec dsh -H h1 sh -c '${forks}' 2>/dev/null; } |
        { ${orphan}; cat; echo done >reader; } &`;
      await check(`dshctl up; ${kill(start)}`);
      expect(await check('cat reader; pgrep -fxc "sleep 888"')).toBe('done\n2');
    });

    test('that kills itself', async () => {
      await check(
        `dshctl up; dsh -H h1 sh -c 'sleep 777 & dshctl kill -s KILL --all; wait' &>/dev/null || :`,
      );
      await check(`wait_for eval '[ $(${countLeft}) = 0 ]'`);
    });
  });

  test('dshctl down fails while a dshd runs that it cannot identify', async () => {
    await check('dshctl up h2');
    const pid = await check('pgrep -x dshd', 'h2');
    await sudo('h2', `mount --bind /dev/null /proc/${pid}/cmdline`);
    expect(await run('dshctl down')).toMatchObject({
      status: 1,
      stdout: expect.stringMatching(/^h2 +FAILED: dshd still runs/m),
    });
    await check(`kill ${pid}; wait_for eval '! pgrep -x dshd'`, 'h2');
    await check('dshctl down');
  });

  test('dshctl down stops a daemon whose files have been deleted', async () => {
    await check('dshctl up h2');
    await check('rm -r .config/dsh /tmp/dsh-$UID', 'h2');
    await check('dshctl down');
    expect(await check('pgrep -cx dshd || :', 'h2')).toBe('0');
  });

  test('hosts without a boot ID work, and do not pass for one machine', async () => {
    for (const host of ['h1', 'h2']) await cover(host, '/proc/sys/kernel/random', '-t tmpfs none');
    await check('echo local >file; dshctl up h2; dshctl doctor');
    expect(await check('dsh -H h2 cat file')).toBe('local');
    expect(await check('dshctl logs -f $(dsh --detach -H h2 hostname)')).toBe('h2');
    await check('dshctl down');
    await hosts.expectClean('h2');
  });

  describe('an administrator', () => {
    afterEach(async () => {
      for (const host of ['h1', 'h2', 'h3']) {
        await sudo(host, `pkill -KILL -x 'dshd|dsh-agent' || :; rm -rf /etc/dsh /run/dsh`);
      }
      await sudo('h1', `sed -i '/User anna/d' .ssh/config`);
    });
    const refusal = /needs a login as root.* root@h2.* by hand.* as an ordinary user/;

    test('without a root login on a host is told the alternatives', async () => {
      const { status, stdout } = await hosts.fresh.run('h1', 'dshctl up anna@h2 h3');
      expect(status, stdout).toBe(1);
      expect(stdout).toMatch(refusal);
      expect(await sudo('h1', 'grep -o "^h." /etc/dsh/cluster')).toBe('h1\nh3');
      await hosts.expectClean('h2');
    });

    test.each(['down', 'uninstall'])('who has lost the root login cannot %s', async (command) => {
      await sudo('h1', `dshctl up h2; sed -i '1i User anna' .ssh/config`);
      expect(await hosts.fresh.run('h1', `dshctl ${command}`)).toMatchObject({
        status: 1,
        stdout: expect.stringMatching(/^h2 +FAILED: dshd still runs/m),
      });
    });

    test('who has lost the root login gets no single-user daemon from a repair', async () => {
      await sudo('h1', `dshctl up h2; sed -i '1i User anna' .ssh/config`);
      await sudo('h2', 'pkill -KILL -x dshd');
      const explain = async () => (await hosts.fresh.run('h1', 'dsh true; dshctl status')).stdout;
      await expect.poll(explain, { timeout: 120_000, interval: 1000 }).toMatch(refusal);
      await hosts.expectClean('h2');
    });

    test('can set up such a cluster as the guide says', async () => {
      const [create, start] = readDocSection('docs/cluster.md', 'Set up a cluster manually').blocks;
      await sudo('h1', `${create!.replace('newton kepler curie', 'h1')}\n${start}`);
      await hosts.waitForNodes('h1');
    });

    test("is told how to reach a user's job", async () => {
      await sudo('h1', 'dshctl up');
      await check('dsh --detach sleep 600');
      await sudo('h1', `wait_for eval 'dshctl jobs | grep -q anna'`);
      for (const args of ['kill 1', 'logs -f 1', 'wait 1']) {
        const { stderr } = await hosts.fresh.run('h1', `dshctl ${args}`);
        expect(stderr).toContain(`sudo -u anna dshctl ${args}\n`);
      }
      await sudo('h1', 'runuser -u anna -- dshctl kill 1');
      expect((await run('dshctl wait 1')).status).toBe(143);
    });
  });
});
