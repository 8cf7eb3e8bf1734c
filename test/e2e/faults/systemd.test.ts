/** The unit that an installation brings, under a real systemd in a kernel of its own. */
import { chmodSync, copyFileSync, cpSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

const support = new URL('../../fixtures/', import.meta.url).pathname;
const project = new URL('../../../', import.meta.url).pathname;
const DEADLINE_MS = 400_000;
/** Nobody logs in there. They take most of the time of a boot, as all that talks to others. */
const unneeded = ['getty.target', 'systemd-logind.service', 'systemd-user-sessions.service'];

describe('dshd under systemd', { tags: ['root', 'user-mode-linux', 'systemd', 'make'] }, () => {
  const folder = createTemporaryFolder();
  let facts: readonly string[];

  beforeAll(async () => {
    await install();
    configure();
    const words = ['root=/dev/root', 'rootfstype=hostfs', 'rootflags=/', 'ro', 'mem=768M', 'quiet'];
    const own = ['con=null', 'con0=null,fd:1', `uml_dir=${folder}/`, `init=${folder}/init`];
    const { stdout, stderr } = await runCommand(['linux.uml', ...words, ...own, '--', folder], {
      deadlineMs: DEADLINE_MS,
    });
    try {
      facts = readFileSync(`${folder}/guest/facts`, 'utf8').trimEnd().split('\n');
    } catch {
      throw new Error(`the kernel left nothing:\n${stdout}${stderr}`);
    }
  }, DEADLINE_MS);

  async function install(): Promise<void> {
    const words = ['make', '-s', '-C', project, 'install', `DESTDIR=${folder}/stage`];
    expect(await runCommand(words)).toMatchObject({ status: 0 });
    cpSync(`${folder}/stage/usr/local`, `${folder}/local`, {
      recursive: true,
      verbatimSymlinks: true,
    });
  }

  /** This machine's /etc, but for the services that would be started with it. */
  function configure(): void {
    const etc = `${folder}/etc`;
    cpSync('/etc', etc, { recursive: true, verbatimSymlinks: true, filter: isPlain });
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
    copyFileSync(`${folder}/local/lib/dsh/packaging/init/dshd.service`, `${units}/dshd.service`);
    // As `systemctl enable` makes it, which is tested later.
    mkdirSync(`${units}/multi-user.target.wants`);
    symlinkSync('../dshd.service', `${units}/multi-user.target.wants/dshd.service`);
    mkdirSync(`${folder}/guest`);
    copyFileSync(`${support}systemd-guest`, `${folder}/guest/run`);
    copyFileSync(`${support}systemd-init`, `${folder}/init`);
    chmodSync(`${folder}/init`, 0o755);
  }

  function fact(name: string): string | undefined {
    const start = `${name} `;
    return facts.find((line) => line.startsWith(start))?.slice(start.length);
  }

  test('starts with the machine, as nobody, and places commands', () => {
    expect(fact('state')).toBe('active enabled');
    expect(fact('user')).toBe('nobody');
    expect(fact('placed')).toBe('it runs');
  });

  test('comes back after a kill, as another process', () => {
    const [before, after] = fact('killed')!.split(' ');
    expect(Number(after)).toBeGreaterThan(1);
    expect(after).not.toBe(before);
  });

  test('lets a job take no more memory than it may', () => {
    expect([fact('limit-30M'), fact('limit-90M')]).toEqual(['ended 0', 'fits 0']);
  });

  test('reloads in the same process', () => {
    const [state, process, before] = fact('reloaded')!.split(' ');
    expect({ state, process }).toEqual({ state: 'active', process: before });
  });

  test('stops, and leaves no socket', () => {
    expect(fact('stopped')).toBe('inactive 0');
  });

  test('starts when it is enabled, for the next start of the machine as well', () => {
    expect(fact('enabled')).toBe('1');
    expect(fact('again')).toBe('active enabled');
  });

  test('is restarted, then reloaded by dshctl up, and disabled by dshctl down', () => {
    expect(fact('up')).toMatch(/; dshd was started by systemd$/);
    expect(fact('up-again')).toMatch(/; dshd runs$/);
    expect(fact('down')).toBe('inactive disabled');
  });
});

function isPlain(path: string): boolean {
  return !/^\/etc\/(dsh|ssl\/private|slurm|munge)(\/|$)/.test(path);
}
