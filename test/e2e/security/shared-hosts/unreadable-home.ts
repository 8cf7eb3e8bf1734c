/** Tests that linked credentials stay protected if the home directory cannot be scanned. */
import { expect, test } from 'vitest';
import type { BareHosts } from '../../../fixtures/bare-hosts.ts';

const linkCredentials = `mkdir -p project dotfiles/aws; echo canary >dotfiles/aws/credentials
  ln -s dotfiles/aws .aws; cd project`;
const read = (path: string) => `dsh -q -H h2 cat ${path} 2>/dev/null || echo $?`;
const readCredentials = read('~/.aws/credentials');

/** Defines the tests. */
export default function testUnreadableHome(hosts: BareHosts): void {
  test('a node cannot close the home directory to the scan', async () => {
    await hosts.fresh.install('h1', 'anna');
    const output = await hosts.check(`PATH=~/.local/bin:$PATH; ${linkCredentials}; chmod 750 ~
      dsh -q -H h2 sh -c 'chmod u-r ~; chmod o+rx ~; chmod 700 ~/dotfiles; touch ~/.x' 2>/dev/null
      stat -c %a ~ ~/dotfiles; ${readCredentials}
      dsh -q -H h2 sh -c 'echo >>~/.local/lib/dsh/dist/agent.cjs' 2>/dev/null || echo $?`);
    expect(output).toBe('750\n755\n1\n2');
    expect((await hosts.run('dsh -H h2 chmod 755 ~')).stderr).toContain(
      'dsh: remote commands may not change the permissions of /home/anna, which holds protected files; change them locally\n',
    );
  });

  test('a directory that becomes unreadable keeps its last known protection', async () => {
    const output = await hosts.check(`${linkCredentials}; ${readCredentials}
      chmod u-r ~; touch ~/.x; ${readCredentials}; ${read('~/dotfiles/aws/credentials')}
      chmod u+r ~; rm ~/.aws; ${read('~/dotfiles/aws/credentials')}`);
    expect(output).toBe('1\n1\n1\ncanary');
  });

  test('a directory that was never readable refuses the command, until that is fixed', async () => {
    const { status, stdout, stderr } = await hosts.run(
      `${linkCredentials}; chmod u-r ~; dsh -H h2 cat ~/.aws/credentials`,
    );
    expect([status, stdout]).toEqual([125, '']);
    expect(stderr).toContain('cannot check /home/anna for links to protected files');
    expect(await hosts.check(`chmod u+r ~; ${readCredentials}; dsh -H h2 hostname`)).toBe('1\nh2');
  });

  test('a closed directory that can hide no secrets stops no command', async () => {
    const script = 'mkdir -m 0 .m2 closed; ln -s closed/tool .tool; dsh -q -H h2 hostname';
    expect(await hosts.check(script)).toBe('h2');
  });

  test.for(['700', '711'])("root's ~/.docker with mode %s stops no command", async (mode) => {
    await hosts.check(`${linkCredentials}; echo canary >~/dotfiles/docker.json`);
    await hosts.sudo(
      'h1',
      `cd ~anna; mkdir -m ${mode} .docker; ln -s ../dotfiles/docker.json .docker/config.json`,
    );
    const script = `dsh -q -H h2 hostname; ${readCredentials}; ${read('~/.docker/config.json')}`;
    expect(await hosts.check(script)).toBe('h2\n1\n1');
  });
}
