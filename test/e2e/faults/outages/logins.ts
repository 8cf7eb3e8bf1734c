/** Checks how dsh logs in again after an outage, and that nobody else can take its place. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../../fixtures/eventually.ts';
import type { User } from '../../../fixtures/fresh-hosts.ts';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';
import { notices } from '../fixtures/workload.ts';

/**
 * Takes a transport's ID, which `ps` reveals, and the texts of requests. Sends each request to the
 * transport's control socket, and prints what arrives on its descriptors.
 */
const attacker = `import re, socket, sys
id = sys.argv[1]
name = re.search(f"@(dsh-transport/.{id[:8]}.*)", open("/proc/net/unix").read())[1]
for text in sys.argv[2:]:
    ours, theirs = socket.socketpair()
    control = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    control.connect("\\0" + name)
    try: socket.send_fds(control, [(id + text).encode()], [theirs.fileno()] * 2)
    except ConnectionError: pass
    theirs.close()
    print(ours.recv(100))`;

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  /** Starts a command on h2, and returns a function that lets it finish and checks its result. */
  async function startCommand(environment = ''): Promise<(stderr?: RegExp) => Promise<void>> {
    const script = 'hostname >>runs; until [ -e stop ]; do sleep 0.2; done; echo done';
    const result = lab.run(`${environment} dsh -H h2 sh -c '${script}' 2>notices`);
    await lab.waitForFile('runs', 'h2');
    await lab.waitForCompressionDecision();
    return async (stderr = new RegExp(`^${notices.lost}${notices.restored}$`)) => {
      await lab.check('touch stop');
      expect(await result).toMatchObject({ status: 0, stdout: 'done\n' });
      expect(lab.readFile('runs')).toBe('h2\n');
      expect(lab.readFile('notices')).toMatch(stderr);
    };
  }

  /** Runs a script that spoils anna's key until the end of the test. */
  async function spoilKey(script: string): Promise<void> {
    await lab.check(`cp ~/.ssh/id_ed25519 key; ${script}`);
    onTestFinished(async () => void (await lab.check('cp -p key ~/.ssh/id_ed25519')));
  }

  test('the old ssh carries on after a cut if the key is gone', async () => {
    const finish = await startCommand();
    const { accepted } = lab.countLogins('h2');
    await spoilKey('rm ~/.ssh/id_ed25519');
    await lab.host('h2').cut();
    await lab.waitForFile('notices', notices.lost);
    await lab.host('h2').mend();
    await finish();
    expect(lab.countLogins('h2').accepted).toBe(accepted);
  });

  test('logging in again never prompts for a passphrase', async () => {
    await lab.check(`printf '#!/bin/sh\ntouch ${lab.directory}/asked' >askpass; chmod +x askpass`);
    // This option overrides dsh's own, so the first login may prompt.
    const ssh = 'ssh -oBatchMode=no';
    const environment = `DSH_RSH='${ssh}' SSH_ASKPASS=$PWD/askpass SSH_ASKPASS_REQUIRE=force`;
    await startCommand(environment);
    await spoilKey('ssh-keygen -qp -N passphrase -f ~/.ssh/id_ed25519');
    lab.killSsh('h1');
    await lab.waitForFile('notices', 'cannot log in again');
    expect(lab.readFile('asked')).toBeUndefined();

    await lab.run(`${environment} ${ssh} h2 true`);
    expect(lab.readFile('asked'), 'plain ssh prompts').toBe('');
  });

  test('refused logins back off, until one succeeds', async () => {
    const finish = await startCommand('DSH_TEST_TIME_SCALE=0.4');
    const { refused } = lab.countLogins('h2');
    const countRefused = (): number => lab.countLogins('h2').refused - refused;
    await lab.refuseLogins('h2');
    lab.killSsh('h1');

    await eventually(() => expect(countRefused()).toBe(2));
    // The delay has grown from 4 s to 16 s.
    await sleep(7000);
    expect(countRefused()).toBe(2);
    await lab.allowLogins('h2');
    await finish(/^dsh: h2: connection lost.*\n.*Permission denied.*\n.*restored\n$/);
  });

  test('another user cannot resume or stop a transport', async () => {
    const finish = await startCommand();
    // Other logins may be running, such as a daemon's tunnel after an earlier test's cut.
    const ssh = lab
      .listProcesses('h1')
      .find(({ commandLine }) => /^ssh .*--transport start /s.test(commandLine))!;
    const [id] = /[0-9a-f]{32}/.exec(ssh.commandLine)!;
    const attack = (host: string, user: User, requests: string): Promise<string> =>
      lab.check(`python3 - ${id} ${requests}`, { host, user, input: attacker });

    expect(await attack('h1', 'ben', 'login')).toBe("b''");
    expect(await attack('h2', 'ben', 'attach stop')).toBe("b''\nb''");
    lab.killSsh('h1');
    await finish();
    expect(await attack('h2', 'anna', 'attach'), 'the owner').toContain('dsh-transport');
  });

  test('a new command avoids a node that is up but refuses logins', async () => {
    await startCommand();
    await lab.drain('h3');
    await lab.refuseLogins('h2');
    lab.killSsh('h1');
    await lab.waitForFile('notices', notices.lost);
    expect(await lab.check('dsh -x h1 hostname')).toBe('h3');
  });
}
