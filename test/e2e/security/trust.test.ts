/**
 * Tests what a host gets with and without the user's trust. h2 is her own server. `vm` is the
 * provider's account on h3, which can mount. Every secret starts with DUMMY.
 */
import { beforeEach, describe, expect, test } from 'vitest';
import { bareHostsTags, useBareHosts } from '../../fixtures/bare-hosts.ts';
import { idleNvidiaSmi } from '../../fixtures/scripted-gpus.ts';

const PROJECT = `mkdir -p ~/p; cd ~/p; git init -q; echo data >.gitignore; export HF_TOKEN=DUMMY-token;`;
const SYNC = 'dsh --sync -H vm';
const REFUSAL = /^dsh\S*: vm: not a trusted host.* run: dshctl trust (-e '[^']*' )?vm; otherwise /m;
/** Searches the disk, and each process's environment and arguments. The brackets hide the search itself. */
const SEARCH = `grep -rlas --exclude=node 'DUMM[Y]' /home /root /tmp /var/tmp/dsh-[0-9]* /dev/shm /proc/[0-9]*/{environ,cmdline} || :`;
/** Keeps a command on the host until the test has searched it. */
const HOLD = `sh -c 'touch /tmp/running; until [ -e /tmp/searched ]; do sleep 0.1; done'`;

describe('trust', { tags: bareHostsTags }, () => {
  const hosts = useBareHosts();
  const { sudo, configureSsh } = hosts;
  const check = (script: string) => hosts.check(`${PROJECT} ${script}`);
  const run = (script: string) => hosts.run(`${PROJECT} ${script}`);
  const countLogins = async () => Number(await sudo('h3', 'grep -c Accepted /var/log/sshd || :'));

  beforeEach(async () => {
    await configureSsh('Host vm\n HostName h3\n User ben');
    await hosts.check('mkdir other; echo DUMMY-dotenv >other/.env');
  });

  describe('the mount', () => {
    test('is refused before the login, with two commands that both work', async () => {
      const { status, stderr } = await run(
        `dsh --fallback=local -H vm sh -c 'cat ~anna/other/.env'`,
      );
      expect({ status, logins: await countLogins() }).toEqual({ status: 125, logins: 0 });
      const [, trust, sync] = /run: (dshctl trust vm); otherwise run: (dsh --sync .*)\n$/.exec(
        stderr,
      )!;
      expect((await run(sync!)).stderr).toContain('No such file');
      await check(trust!);
      const script = `dsh -H vm sh -c 'echo $HF_TOKEN; cat ~/other/.env'`;
      expect(await check(script)).toBe('DUMMY-token\nDUMMY-dotenv');
    });

    test('does not follow an alias to another machine, account or port', async () => {
      await check('dshctl trust vm; dsh -H vm true');
      expect(await check('dsh -H ben@h3 hostname; dshctl trust')).toBe('h3\nvm  ben@h3:22');
      for (const setting of ['HostName h2', 'User anna', 'Port 2201', 'ProxyJump h2']) {
        await check(`cp ~/.ssh/config ~/before; sed -i '/^Host vm/a ${setting}' ~/.ssh/config`);
        await expect.poll(async () => (await run('dsh -H vm true')).stderr).toMatch(REFUSAL);
        await check('cp ~/before ~/.ssh/config');
      }
    });

    test("does not follow a lost node's alias", async () => {
      await check('dshctl up vm');
      await sudo('h3', 'pkill -KILL -u ben; rm -r ~ben/.config');
      await check(`sed -i 's/HostName h3/HostName h2/' ~/.ssh/config`);
      await hosts.waitForNodes('h1');
      expect((await run('dsh -H vm true')).stderr).toMatch(REFUSAL);
      expect((await run('dshctl up')).stdout).toMatch(/^vm +FAILED: it was ben@h3:22, but now/m);
      expect(await sudo('h2', 'ls -A ~ben | grep -c config || :')).toBe('0');
      expect(await check('dshctl up vm >/dev/null; dsh -H vm hostname')).toBe('h2');
    });

    test('ends when the trust is revoked, even for a running command', async () => {
      const script = `dshctl trust vm; dsh -H vm sh -c 'touch begun; exec sleep 600' & wait_for test -e begun
        dshctl trust --remove vm; wait $! && exit 1; wait_for ssh vm '! pgrep -u ben -x sleep'`;
      expect(await check(script)).toContain('vm is no longer trusted');
      expect((await run('dsh -H vm true')).stderr).toMatch(REFUSAL);
    });

    test('cannot extend the list, which a nested dsh reads', async () => {
      await check('dshctl up h2; dshctl trust vm');
      const nested = 'dsh -q -H h2 --allow ~/.ssh';
      expect((await run(`${nested} dshctl trust h3`)).status).toBe(1);
      expect(await check(`${nested} dsh -q -H vm hostname`)).toBe('h3');
    });

    test("lets a trusted host read a package manager's settings, but not change them", async () => {
      await check('(umask 077; echo registry=private >~/.npmrc); dshctl trust vm');
      expect(await check('dsh -H vm cat ~/.npmrc')).toBe('registry=private');
      expect((await run('dsh -H vm tee -a ~/.npmrc </dev/null')).status).toBe(1);
    });
  });

  describe('an untrusted host gets no secret from', () => {
    const api = `require("/usr/local/lib/dsh/dist/index.cjs").run("true", [], { host: "vm" })`;
    const untrusted = /: not a trusted host/;

    test.each([
      ['the mount', 'dsh -H vm cat ~/other/.env', untrusted],
      ['--node-system', 'dsh --node-system --node-dir ~ -H vm true', untrusted],
      ['--detach -H', 'dsh --detach -H vm true', untrusted],
      ['-e', `dsh -e 'ssh -l ben' -H h3 true`, /run: dshctl trust -e 'ssh -l ben' h3;/],
      ['another remote shell', 'ln -s /usr/bin/ssh ~/enter; dsh -e ~/enter -H vm true', untrusted],
      ['the API', `node -e '${api}'`, untrusted],
      ['nested dsh', 'dshctl up h2; dsh -H h2 --allow ~/.ssh dsh -H vm true', untrusted],
      ['dsh-make', `dshctl up; echo 'all:; dsh -H vm true' >Makefile; dsh-make`, untrusted],
      ['sbatch', 'dshctl up; /usr/local/lib/dsh/bin/slurm/sbatch -w vm --wrap true', /\bvm\b/],
      ['dshctl doctor', 'dshctl up; dshctl doctor vm', /unknown node vm/],
      ['dshctl logs', 'dshctl logs vm:1', /vm: not a node/],
      ['a handover of the home directory', 'cd; dsh --detach=vm true', /would copy all of/],
    ])('%s, which is refused', async (_, script, message) => {
      const { status, stderr } = await run(script);
      expect(stderr).toMatch(message);
      expect([status !== 0, await countLogins()]).toEqual([true, 0]);
    });

    test.each([
      ['--sync', `${SYNC} ${HOLD}`],
      ['--no-mount', `cd /; dsh --no-mount -H vm ${HOLD}`],
      ['--sync --detach', `dshctl wait $(${SYNC} --detach ${HOLD})`],
      [
        '--sync under make',
        `printf 'all:; +%s' "${SYNC} ${HOLD}" >Makefile; make -j2 KEY_TOKEN="$HF_TOKEN"`,
      ],
      ['--detach=HOST', `job=$(dsh --detach=vm ${HOLD}); dshctl jobs; dshctl wait $job`],
    ])('%s, which runs', async (_, script) => {
      const command = run(
        `export DB=postgres://a:DUMMY@db AWS_SECRET_ACCESS_KEY=DUMMY; echo DUMMY >data
        dshctl uninclude --ignored; ${script}`,
      );
      await sudo('h3', 'wait_for test -e /tmp/running');
      const found = await sudo('h3', `${SEARCH}; touch /tmp/searched`);
      expect({ found, ...(await command) }).toMatchObject({ found: '', status: 0 });
    });
  });

  test('the search finds a secret that has been sent', async () => {
    await check('DSH_SEND_ENV=HF_TOKEN dsh --detach=vm sleep 600');
    expect(await sudo('h3', SEARCH)).toMatch(/^(?=[^]*jobs\.db)[^]*environ/);
  });

  test('a notice names the withheld variables once, and DSH_SEND_ENV passes them on', async () => {
    const show = `${SYNC} sh -c 'echo $LR $MAX_TOKENS $HF_TOKEN $WANDB_API_KEY'`;
    const first = await run(`LR=0.1 MAX_TOKENS=512 ${show}`);
    expect(first.stdout).toBe('0.1 512\n');
    expect(first.stderr).toContain('dsh: vm: withheld HF_TOKEN from this untrusted host;');
    expect(first.stderr).not.toContain('DUMMY');

    await check('pkill -INT -f agent[.]cjs; wait_for eval "! pgrep -f agent[.]cjs"');
    expect(await check(`LR=1 ${show}`)).toBe('1');
    expect(await check(`WANDB_API_KEY=DUMMY-key DSH_SEND_ENV='HF_*' ${show}`)).toMatch(
      /^dsh: vm: withheld WANDB_API_KEY from .*\nDUMMY-token$/,
    );
  });

  test('a forwarded ssh agent ends with the last command', async () => {
    await configureSsh('Host vm\n ForwardAgent yes');
    const countSockets = `ssh -a vm 'ls /tmp/ssh-*/agent* ~/.ssh/agent/* 2>/dev/null | wc -l'`;
    const script = `eval $(ssh-agent -s) >/dev/null; ssh-add -q; ${SYNC} -q ssh-add -l | wc -l
      wait_for eval "[ \\$(${countSockets}) = 0 ]"
      job=$(dsh -q --detach=vm sleep 600); dshctl logs $job; dshctl jobs >/dev/null; ${countSockets}`;
    expect(await check(script)).toBe('1\n0');
  });

  describe('a handover', () => {
    test('needs no cluster, and its host queues arrays, GPUs and chains', async () => {
      await sudo(
        'h3',
        `cat >/usr/local/bin/nvidia-smi <<'END'\n#!/bin/sh\n${idleNvidiaSmi()}\nEND\nchmod 755 /usr/local/bin/nvidia-smi`,
      );
      const task =
        'mkdir busy; sleep 1; rmdir busy; echo $CUDA_VISIBLE_DEVICES >gpu$DSH_ARRAY_INDEX';
      const script = `first=$(dsh -q --detach=vm --gpus 1 --array 1-2 sh -ec '${task}')
        second=$(dsh -q --detach=vm --after $first --name sum --sh 'cat gpu1 gpu2 | tee sum | wc -l')
        dshctl wait $second; dshctl logs vm:sum; dshctl fetch $second; dshctl jobs --finished 2>/dev/null | grep -c ' vm '
        long=$(dsh -q --detach=vm sleep 600); dshctl kill $long; dshctl wait $long 2>/dev/null || echo killed
        dshctl clean`;
      const output = await check(script).finally(() => sudo('h3', 'rm /usr/local/bin/nvidia-smi'));
      expect(output.split('\n')).toEqual([
        '2',
        expect.stringMatching(/^dsh-results\/vm-1 \(3 files/),
        '3',
        'killed',
        'deleted the snapshot of vm:1, vm:4',
        'deleted the snapshot of vm:5',
      ]);
    });

    test('is refused if the files of its environment hold a credential', async () => {
      const activate = `export CONDA_PREFIX=~/env; mkdir -p ~/env/conda-meta
        echo '{"env_vars": {"WANDB_API_KEY": "DUMMY-key", "LR": "0.1"}}' >~/env/conda-meta/state`;
      expect(await run(`${activate}; dsh -q --detach=vm true`)).toMatchObject({
        status: 125,
        stderr: expect.stringContaining('/env/conda-meta/state would give it WANDB_API_KEY;'),
      });
      expect(await sudo('h3', SEARCH)).toBe('');
      const sent = `${activate}; DSH_SEND_ENV=WANDB_API_KEY dsh -q --detach=vm true`;
      expect(await check(sent)).toBe('vm:1');
    });

    test('leaves the host outside the cluster, and uninstall removes all but the logs', async () => {
      await check('dshctl up h2');
      const key = await check('tail -c 30 ~/.config/dsh/key');
      const script = `job=$(DSH_EXCLUDE=h2 DSH_SEND_ENV=HF_TOKEN dsh -q --detach=ssh://ben@h3:22 --sh 'env >result')
        dshctl wait $job; echo $job; dshctl status | grep -c h3 || :`;
      expect(await check(script)).toBe('ben@h3-22:1\n0');
      const search = `grep -rlasF -e '${key}' -e EXCLUDE=h2 -e exclude=h /home/ben /tmp /var/tmp/dsh-1001/jobs || :`;
      expect(await sudo('h3', search)).toBe('');

      expect(await check('dshctl uninstall')).toMatch(
        /^ben@h3-22 +removed the files of dsh, except the results/m,
      );
      expect(await sudo('h3', `pgrep -au ben || :; ${SEARCH}`)).toMatch(
        /^\S+\/project\/p\/result$/,
      );
    });

    test('is not mistaken for a job of the next machine that gets its alias', async () => {
      await check('dsh --detach=vm sleep 600; sed -i s/h3/h2/ ~/.ssh/config');
      for (const command of ['dshctl kill vm:1', 'dshctl uninstall']) {
        const { status, stdout, stderr } = await run(command);
        expect([status, stdout + stderr]).toEqual([
          1,
          expect.stringContaining('job vm:1 went to ben@h3:22'),
        ]);
      }
    });

    test('keeps its snapshot while it runs, even if the host has lost its job store', async () => {
      await check('dsh --detach=vm sleep 600; wait_for eval "dshctl jobs --all | grep -q running"');
      await sudo('h3', `rm -r /var/tmp/dsh-1001/jobs; wait_for eval '! pgrep -f job-servic[e]'`);
      expect((await run('dshctl clean vm:1')).stderr).toContain('job vm:1 has not finished');
    });

    test('has its environment erased by clean, on both sides', async () => {
      await check('dshctl up h2; job=$(dsh --detach=h2 true); dshctl wait $job; dshctl clean $job');
      const search = `grep -rlas 'DUMM[Y]' /var/tmp/dsh-1000/jobs || :`;
      expect([await sudo('h1', search), await sudo('h2', search)]).toEqual(['', '']);
      expect((await run('dshctl rerun h2:1')).stderr).toContain('its environment has been cleaned');
    });
  });
});
