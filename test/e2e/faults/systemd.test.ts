/** Tests the installed systemd unit under a real systemd, booted in a User-Mode Linux guest. */
import { chmodSync, copyFileSync, cpSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const fixtures = new URL('../../fixtures/', import.meta.url).pathname;
const project = new URL('../../../', import.meta.url).pathname;
const TIMEOUT_MS = 400_000;
/**
 * Login services, which the guest does not need. Like all services that communicate with others,
 * they dominate the boot time.
 */
const unneeded = ['getty.target', 'systemd-logind.service', 'systemd-user-sessions.service'];

const tags = ['root', 'user-mode-linux', 'systemd', 'make', 'kmod'];

describe('dshd under systemd', { tags }, () => {
  const directory = createTemporaryDirectory();
  let facts: readonly string[];

  beforeAll(async () => {
    await install();
    configure();
    const args = ['root=/dev/root', 'rootfstype=hostfs', 'rootflags=/', 'ro', 'mem=768M', 'quiet'];
    const guestArgs = [
      'con=null',
      'con0=null,fd:1',
      `uml_dir=${directory}/`,
      `init=${directory}/init`,
    ];
    const { stdout, stderr } = await runCommand(
      ['linux.uml', ...args, ...guestArgs, '--', directory],
      {
        timeoutMs: TIMEOUT_MS,
      },
    );
    try {
      facts = readFileSync(`${directory}/guest/facts`, 'utf8').trimEnd().split('\n');
    } catch {
      throw new Error(`the guest wrote no results:\n${stdout}${stderr}`);
    }
  }, TIMEOUT_MS);

  async function install(): Promise<void> {
    const args = ['make', '-s', '-C', project, 'install', `DESTDIR=${directory}/stage`];
    expect(await runCommand(args)).toMatchObject({ status: 0 });
    cpSync(`${directory}/stage/usr/local`, `${directory}/local`, {
      recursive: true,
      verbatimSymlinks: true,
    });
  }

  /**
   * Gives the guest a copy of the test host's /etc, without the services that are enabled in it.
   */
  function configure(): void {
    const etc = `${directory}/etc`;
    cpSync('/etc', etc, { recursive: true, verbatimSymlinks: true, filter: shouldCopy });
    rmSync(`${etc}/systemd/system`, { recursive: true });
    for (const name of readdirSync(etc)) {
      if (/^rc.\.d$/.test(name)) rmSync(`${etc}/${name}`, { recursive: true });
    }
    writeFileSync(`${etc}/fstab`, '');
    for (const name of ['dsh', 'default', 'systemd/system/default.target.wants']) {
      mkdirSync(`${etc}/${name}`, { recursive: true });
    }
    writeFileSync(`${etc}/dsh/cluster`, 'h1 address=127.0.0.1\n');
    writeFileSync(`${etc}/default/dsh`, 'DSHD_OPTIONS="--name h1"\n');
    const units = `${etc}/systemd/system`;
    const unit =
      '[Unit]\nAfter=multi-user.target\n[Service]\nType=oneshot\nExecStart=/bin/sh /mnt/run\n';
    writeFileSync(`${units}/guest.service`, unit);
    symlinkSync('../guest.service', `${units}/default.target.wants/guest.service`);
    for (const name of unneeded) symlinkSync('/dev/null', `${units}/${name}`);
    copyFileSync(`${directory}/local/lib/dsh/packaging/init/dshd.service`, `${units}/dshd.service`);
    // Creates the same symlink as `systemctl enable`, which is tested later.
    mkdirSync(`${units}/multi-user.target.wants`);
    symlinkSync('../dshd.service', `${units}/multi-user.target.wants/dshd.service`);
    mkdirSync(`${directory}/guest`);
    copyFileSync(`${fixtures}systemd-guest`, `${directory}/guest/run`);
    copyFileSync(`${fixtures}systemd-init`, `${directory}/init`);
    chmodSync(`${directory}/init`, 0o755);
  }

  function fact(name: string): string | undefined {
    const start = `${name} `;
    return facts.find((line) => line.startsWith(start))?.slice(start.length);
  }

  test('starts at boot as the user nobody and places commands', () => {
    expect(fact('state')).toBe('active enabled');
    expect(fact('user')).toBe('nobody');
    expect(fact('placed')).toBe('it runs');
  });

  test('can identify the user of a reservation from inside its sandbox', () => {
    expect(fact('reserved')).toBe('daemon');
  });

  test('is restarted with a new PID after it is killed', () => {
    const [before, after] = fact('killed')!.split(' ');
    expect(Number(after)).toBeGreaterThan(1);
    expect(after).not.toBe(before);
  });

  test('enforces the memory limit of a job', () => {
    expect([fact('limit-30M'), fact('limit-90M')]).toEqual(['killed 0', 'fits 0']);
  });

  test('advertises the mount support outside its sandbox, even after a restart', () => {
    expect(fact('mount-without-fuse')).toBe('"mount":"no"');
    expect(fact('mount')).toBe('"mount":"yes"');
    expect(fact('probe')).toBe('inactive');
  });

  test('keeps its PID on reload', () => {
    const [state, process, before] = fact('reloaded')!.split(' ');
    expect({ state, process }).toEqual({ state: 'active', process: before });
  });

  test('removes its sockets when it stops', () => {
    expect(fact('stopped')).toBe('inactive 0');
  });

  test('is started, and enabled for the next boot, when the unit is enabled', () => {
    expect(fact('enabled')).toBe('1');
    expect(fact('again')).toBe('active enabled');
  });

  test('is restarted, then reloaded by dshctl up, and disabled by dshctl down', () => {
    expect(fact('up')).toMatch(/; dshd was started by systemd$/);
    expect(fact('up-again')).toMatch(/; dshd is running$/);
    expect(fact('down')).toBe('inactive disabled');
  });
});

function shouldCopy(path: string): boolean {
  return !/^\/etc\/(dsh|ssl\/private|slurm|munge)(\/|$)/.test(path);
}
