/** Tests that snapshots and workspaces survive on the volume of a container that is restarted. */
import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { buildRestartScript } from '../../../tools/lab/restricted-hosts.ts';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';
import { parseLabels } from '../../fixtures/labels.ts';

const TRAIN = `import os, shutil, time
while not os.path.exists('/tmp/asleep'): time.sleep(0.1)
shutil.copy('data', 'model')
print('loss 0.1')`;

describe("a container's volume", { tags: [...syncTags, 'nftables'] }, () => {
  const { run, sudo, getHosts } = useSyncHosts();
  let restartCount = 0;

  async function check(script: string) {
    const result = await run(`set -e\n${script}\necho done`);
    expect(result.stdout, result.stderr).toMatch(/done$/);
    return { ...result, stdout: result.stdout.replace(/ ?done$/, '') };
  }

  async function restart(): Promise<void> {
    restartCount += 1;
    await sudo('pod', buildRestartScript(getHosts().lab.host('pod'), `container${restartCount}`));
  }

  beforeAll(() => getHosts().addNodeJs());
  beforeEach(async () => {
    await sudo('laptop', 'while pkill -KILL -u anna; do sleep 0.05; done');
    await sudo(
      'laptop',
      'rm -rf ~anna/{app,.config/dsh,.local/state} /tmp/dsh-* /var/tmp/dsh-[0-9]*',
    );
    await getHosts().install('laptop', 'anna');
    await restart();
    await sudo('pod', 'umount -l /workspace; mkdir -p /workspace; mount -t tmpfs none /workspace');
    await check('mv $PWD ~/app');
  });

  test('keeps the results, the log and the outcome of a handed-over job', async () => {
    await check(`cd ~/app; echo data >.gitignore; echo first >data; echo "${TRAIN}" >train.py
      ssh pod 'echo export XDG_DATA_HOME=/workspace >>.bashrc'; dshctl up --submit-only pod
      dsh --detach=pod --include data python3 train.py`);
    const laptop = getHosts().lab.host('laptop');
    await laptop.cut();
    await sudo('pod', 'touch /tmp/asleep; /var/tmp/dsh-0/bin/dshctl wait 1');
    await restart();
    await laptop.mend();

    expect((await run('dshctl fetch pod:1')).stderr).toContain('run dshctl up pod\n');
    const fetched = await check(
      `cd ~/app; dshctl up pod >&2; dshctl logs pod:1; dshctl wait pod:1; dshctl fetch pod:1 >&2
      cat dsh-results/pod-1/{model,.dsh/logs/1.log}`,
    );
    expect(fetched.stdout).toBe('loss 0.1 first loss 0.1');

    // The node has forgotten its profile, but the new job does not go to the home.
    const next =
      await check(`cd ~/app; job=$(dsh --detach=pod --sh 'echo $DSH_SNAPSHOT >path'); echo $job
      dshctl logs -f $job; $S pwd; dshctl clean pod:1; dshctl uninstall`);
    expect(next.stdout).toMatch(
      /^pod:2 \/workspace\/dsh-workspaces\/\S+ deleted the snapshot of pod:1 /,
    );
    expect(next.stdout).toContain('kept the job logs in /workspace/dsh-job-stores');
    expect(next.stdout).toMatch(
      /the results in \/workspace\/dsh-snapshots\/jobs.*kept the workspaces in \/workspace\//,
    );
  });

  test.for([
    ['a volume', ':', /^\/workspace\//],
    ['none', 'umount -l /workspace', /^\/root\/\.local\/share\//],
  ] as const)('must be chosen before a handover, if it has %s', async ([, setup, place]) => {
    await sudo('pod', setup);
    const { stdout } = await check(`cd ~/app
      dsh -e 'ssh -o LogLevel=error' --detach=pod true 2>~/refusal || label status echo $?
      eval "$(grep -oP '(?<=run: )ssh -o .*' ~/refusal)"
      label place dshctl logs -f $(dsh -q --detach=pod pwd)`);
    expect(parseLabels(stdout)).toEqual({ status: '125', place: expect.stringMatching(place) });
  });

  test('takes over the jobs that ran before it was chosen, and serves commands typed there', async () => {
    await check(`cd ~/app; ssh pod 'echo export XDG_DATA_HOME=/root/data >>.bashrc'
      dshctl wait $(dsh --detach=pod echo before)
      ssh pod 'echo export XDG_DATA_HOME=/workspace >>.bashrc'
      dshctl wait $(dsh --detach=pod echo after)`);
    await restart();
    const { stdout } = await check(`cd ~/app; dshctl fetch pod:2 >&2; dshctl logs pod:1 pod:2`);
    expect(stdout).toBe('before after');

    await restart();
    const typed = await check(`cd ~/app; ssh pod 'mv /workspace/dsh-job-stores /workspace/away'
      dshctl fetch pod:2 >&2; ssh pod 'mv /workspace/away /workspace/dsh-job-stores
        XDG_DATA_HOME=/workspace /var/tmp/dsh-0/bin/dshctl logs 2'`);
    expect(typed.stdout).toBe('after');
  });

  test('refuses a job while an earlier one keeps the store from moving there', async () => {
    const { stdout, stderr } = await check(`cd ~/app
      ssh pod 'echo export XDG_DATA_HOME=/root/data >>.bashrc'; first=$(dsh --detach=pod sleep 600)
      ssh pod 'echo export XDG_DATA_HOME=/workspace >>.bashrc'
      dsh --detach=pod true || label refused echo $?
      dshctl kill $first; dshctl wait $first || label later dsh --detach=pod true`);
    expect(parseLabels(stdout)).toEqual({ refused: '125', later: 'pod:2' });
    expect(stderr).toContain("a restart would erase the job's log");
  });

  test('keeps a workspace, and gets the new ones', async () => {
    await check(`cd ~/app; ssh pod 'echo export XDG_DATA_HOME=/workspace/ >>.bashrc'
      dshctl uninclude build; $S --sh 'mkdir build; echo 9000 >build/last'`);
    await restart();
    const { stdout, stderr } = await check(
      'label newWorkspace $S pwd; cd ~/app; label kept $S cat build/last',
    );
    expect(parseLabels(stdout)).toEqual({
      newWorkspace: expect.stringMatching(/^\/workspace\/dsh-workspaces\/\S+$/),
      kept: '9000',
    });
    expect(stderr).not.toContain('XDG_DATA_HOME');

    await sudo('pod', 'umount -l /workspace; rmdir /workspace');
    expect(await check('$S pwd')).toEqual({
      stdout: expect.stringMatching(/^\/root\/\.local\/share\//),
      stderr: expect.stringContaining('pod has no writable /workspace/ anymore'),
    });
  });

  test('is named each time until an older workspace has moved', async () => {
    // The shell that the copying process keeps would not notice the variable at once.
    await check(`cd ~/app; $S true; ssh pod 'echo export XDG_DATA_HOME=/workspace >>.bashrc'
      pkill -u anna -f 'dist/syn[c]'`);
    const { stdout, stderr } = await check(`cd ~/app; label before $S pwd; $S true 2>~/notice
      eval "$(grep -oP '(?<=to move it, run ).*(?=, and)' ~/notice)" >&2; label after $S pwd`);
    expect(parseLabels(stdout)).toEqual({
      before: expect.stringMatching(/^\/root\/\.local\/share\/\S+$/),
      after: expect.stringMatching(/^\/workspace\/\S+$/),
    });
    expect(stderr.match(/the workspace stays in/g)).toHaveLength(1);
  });
});
