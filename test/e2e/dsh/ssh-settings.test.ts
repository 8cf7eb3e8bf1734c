/** Tests that the ssh settings and login shells with which `ssh HOST true` works also work for dsh. */
import { copyFileSync } from 'node:fs';
import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { condaPrefix } from '../../../tools/provision/conda-environments.mjs';
import { parseLabels } from '../../fixtures/labels.ts';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';

/** Uses each kind of login: a command, both copying modes, and a cluster's set-up. */
const EVERYTHING = `echo data >input; dshctl trust server >&2
  label mount dsh -H server cat input; label sync dsh --sync -H server cat input
  job=$(dsh --detach=server cp input output); dshctl wait $job; dshctl fetch $job >&2
  label handover cat dsh-results/*/output; dshctl clean $job >&2
  dshctl up server >&2 && dshctl doctor >&2 && dshctl down --force >&2; label cluster echo $?`;
const EXPECTED = { mount: 'data', sync: 'data', handover: 'data', cluster: '0' };

describe('logins', { tags: syncTags }, () => {
  const { run, sudo, getHosts } = useSyncHosts(['server']);
  beforeAll(async () => {
    await getHosts().addNodeJs();
    await run('cp ~/.ssh/config ~/config');
  });
  beforeEach(async () => {
    await sudo('server', 'usermod -s /bin/bash anna');
    await sudo('laptop', 'while pkill -KILL -u anna; do sleep 0.05; done');
    await run('cp ~/config ~/.ssh/config');
  });

  test('work despite settings that change the streams or the lifetime of a session', async () => {
    const { stdout, stderr } = await run(`cat - ~/config >~/.ssh/config <<'END'
Host server
  PermitLocalCommand yes
  LocalCommand cat >/dev/null; echo local
  StdinNull yes
  ForkAfterAuthentication yes
  RequestTTY force
  LogLevel DEBUG1
Host *
END
      ${EVERYTHING}`);
    expect(parseLabels(stdout), stderr).toEqual(EXPECTED);
  });

  test('work with Nushell', { tags: ['conda:nushell'] }, async () => {
    copyFileSync(`${condaPrefix('nushell')}/bin/nu`, `${getHosts().shared}/nu`);
    await sudo(
      'server',
      `install ${getHosts().shared}/nu /bin; usermod -s /bin/nu anna; mkdir -p ~anna/.config/nushell
      echo '$env.DATASET = "v1"' >~anna/.config/nushell/env.nu; chown -R anna ~anna/.config`,
    );
    const { stdout, stderr } = await run(
      `label profile dsh --sync -H server printenv DATASET\n${EVERYTHING}`,
    );
    expect(parseLabels(stdout), stderr).toEqual({ ...EXPECTED, profile: 'v1' });
  });

  test("report the reason for a failure behind OpenSSH's warnings", async () => {
    await sudo('server', 'usermod -s /usr/sbin/nologin anna');
    const { stdout } = await run(String.raw`mkdir bin; export DSH_RSH=$PWD/bin/ssh
      printf '#!/bin/sh\necho "** WARNING: not post-quantum." >&2; exec /usr/bin/ssh "$@"' >bin/ssh; chmod +x bin/ssh
      for command in 'dsh --sync -H server true' 'dsh --detach=server true' 'dshctl up server'; do
        $command 2>&1 | grep -c 'not available'
      done; dshctl down --force >&2`);
    expect(stdout).toBe('1 1 1');
  });

  test('have the current environment of a file that the profile reads', async () => {
    await sudo('server', `cd ~anna; echo '. ~/env.sh' >>.profile; touch env.sh; chown anna env.sh`);
    const { stdout, stderr } = await run(`for options in --sync --no-mount --sync; do
        ssh server "echo export DATASET=$((++version)) >env.sh"; ([ $options = --sync ] || cd; dsh $options -H server printenv DATASET)
      done
      ssh server 'echo export XDG_DATA_HOME=/var/tmp/moved >env.sh'; cd $(mktemp -d); git init -q
      dsh --sync -H server pwd | cut -d/ -f4; ssh server ': >env.sh'`);
    expect(stdout, stderr).toBe('1 2 3 moved');
  });

  test("leave a daemon running that writes to its command's output", async () => {
    const { stdout, stderr } = await run(`dshctl trust server >&2
      echo 'touch started; until [ -e go ]; do sleep 0.1; done; seq 100000; seq 5 >&2; echo $? >done' >daemon
      dsh -H server --sh 'setsid sh daemon & until [ -e started ]; do sleep 0.1; done' >log
      touch go; until [ -s done ]; do sleep 0.1; done; cat log done
      while ssh server pgrep -xu anna cat >/dev/null; do sleep 0.1; done`);
    expect(stdout, stderr).toBe('0');
  });

  test('outlast a cleaning of /tmp', async () => {
    const command =
      run(`dsh --sync -H server --sh 'touch ~/started; until rm ~/go; do sleep 0.1; done; echo saved >result'
      cat result`);
    await sudo('server', 'until rm ~anna/started; do sleep 0.1; done');
    await sudo(
      'laptop',
      'echo "e /tmp - - - 0" >/run/age.conf; systemd-tmpfiles --clean /run/age.conf',
    );
    await sudo('server', 'touch ~anna/go');
    expect((await command).stdout).toBe('saved');
  });
});
