/** Tests dsh on a virtual machine with Debian's kernel, systemd and logind. The tests run in order. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { BOOT_TIMEOUT_MS } from '../../../tools/lab/vm.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { forwardingCheck } from '../../fixtures/forwarding-check.ts';
import { type FreshHosts, startFreshHosts, type User } from '../../fixtures/fresh-hosts.ts';
import { functions, scenarioLabTags } from '../../fixtures/scenario-lab.ts';
import { idleNvidiaSmi } from '../../fixtures/scripted-gpus.ts';
import { createTrainer } from '../../fixtures/trainer.ts';

const showState = 'echo $(systemctl is-active dshd) $(systemctl is-enabled dshd)';
const showPid = 'systemctl show --property=MainPID --value dshd';
const awaitDaemon = 'until dshctl status &>/dev/null; do sleep 1; done';
const showMount = `until dshctl status --json | grep -Po '"mount":"\\K(yes|no|root-only)'; do sleep 1; done`;
/** As with the real driver, a setuid helper creates the device when nvidia-smi first runs. */
const installDriver = `install -m 4755 /bin/mknod /usr/bin/nvidia-modprobe
cat >/usr/bin/nvidia-smi <<'END'
#!/bin/sh
[ -e /dev/nvidiactl ] || nvidia-modprobe -m 666 /dev/nvidiactl c 195 255
${idleNvidiaSmi('/dev/nvidiactl')}
END
chmod 755 /usr/bin/nvidia-smi`;
let hosts: FreshHosts;

describe('stock Debian', { tags: ['vm-image', ...scenarioLabTags] }, () => {
  beforeAll(async () => {
    hosts = await startFreshHosts(['h1', 'h2'], { vmHost: 'h2' });
    await hosts.install('h1');
  });
  afterAll(() => hosts.close());

  describe('as a node', testNode);
  describe('with the systemd unit', testUnit);
});

function testNode(): void {
  beforeAll(async () => {
    await run('dshctl trust h2', 'h1', 'anna');
  });

  test('runs a command on its own kernel, in a logind session', async () => {
    expect(await run('dsh -H h2 cat /proc/version /proc/self/cgroup', 'h1', 'anna')).toMatch(
      /Debian 6\.1\..*\n0::\/user.slice\/user-1000.slice\/session-\d+\.scope$/,
    );
  });

  test('gets the files and the localhost of the caller', async () => {
    expect(await run(forwardingCheck.script, 'h1', 'anna')).toBe(forwardingCheck.expected);
  });

  test('lets its jobs save their state before a reboot, and reruns them', async () => {
    const script = `${createTrainer}
      job=$(dsh -q --detach --retry 1 -H h2 ./train retried)
      dsh -H h2 ./wrapper lost 2>&1 || echo $? $(cat lost)
      dshctl wait $job >&2; cat retried`;
    const output = run(script, 'h1', 'anna');
    await run('wait_for test -s retried; wait_for test -s lost', 'h1', 'anna');
    await run(`wait_for eval 'systemd-inhibit --list | grep -q "^dsh .*delay"'`);
    await reboot();
    expect(await output).toMatch(/^dsh: h2: the node is stopping;.*\n123 new\nresumed$/s);
    expect(await output).not.toContain('continues');
  });

  test('keeps a foreground command running with KillUserProcesses=yes', async () => {
    const configure = (value: string) =>
      run(`echo KillUserProcesses=${value} >>/etc/systemd/logind.conf
        systemctl restart systemd-logind`);
    await configure('yes');
    const script = `head -c 30M /dev/urandom >big
      DSH_AGENT=$PWD/new.sock dsh -H h2 --sh 'cat big | wc -c; sleep 30; echo survived'`;
    expect(await run(script, 'h1', 'anna')).toBe('31457280\nsurvived');
    await configure('no');
  });
}

function testUnit(): void {
  beforeAll(async () => {
    await hosts.install('h2');
    await run(installDriver);
    await run(`mkdir -p /etc/dsh; echo guest address=127.0.0.1 >/etc/dsh/cluster
      echo 'DSHD_OPTIONS="--name guest"' >/etc/default/dsh
      cp /usr/local/lib/dsh/packaging/init/dshd.service /etc/systemd/system; systemctl enable dshd`);
    await reboot();
  });

  test('dshd starts at boot as nobody, and places commands', async () => {
    const script = `${awaitDaemon}; ${showState}; ps -o user= -p $(${showPid}); dsh --fallback=fail echo ran`;
    expect(await run(script)).toBe('active enabled\nnobody\nran');
  });

  test('dshd identifies the user of a reservation from inside its sandbox', async () => {
    expect(await run('dsh --fallback=fail --cpus 1 id -nu', 'h2', 'anna')).toBe('anna');
  });

  test("an ordinary user's job gets a GPU", async () => {
    const script = `wait_for eval 'dshctl status --json | grep -q H200'
      dsh --gpus 1 --wait=2m printenv NVIDIA_VISIBLE_DEVICES`;
    expect(await run(script, 'h2', 'anna')).toBe('GPU-1');
  });

  test('dshd can open no other device', async () => {
    const script = `echo $$ >/sys/fs/cgroup/system.slice/dshd.service/cgroup.procs
      head -c0 /dev/fuse 2>&1 || :`;
    expect(await run(script)).toContain('Operation not permitted');
  });

  test('dshd is restarted if killed, and probes mount support outside its sandbox', async () => {
    const pid = await run(showPid);
    expect(await run(showMount)).toBe('yes');
    expect(await run(`chmod 600 /dev/fuse; kill -9 ${pid}; ${showMount}`)).toBe('root-only');
    expect(await run(`chmod 666 /dev/fuse; ${showPid}`)).not.toBe(pid);
  });

  test('a memory limit covers all processes of a job', async () => {
    // The first dd blocks with its buffer full while the second one runs.
    const needs40M = `dd if=/dev/zero bs=20M count=1 | { head -c1 >/dev/null &&
      dd if=/dev/zero of=/dev/null bs=20M count=1 && [ $(wc -c) -gt 20000000 ]; }`;
    const script = `for limit in 30M 90M; do
        dsh --mem-limit $limit sh -c '${needs40M}' && echo fits || echo killed
      done; wait_for eval '! systemctl list-units "dsh-*.scope" | grep -q scope'`;
    expect(await run(script)).toBe('killed\nfits');
  });

  test('dshd keeps its PID on reload', async () => {
    const pid = await run(showPid);
    expect(await run(`systemctl reload dshd; ${awaitDaemon}; ${showPid}`)).toBe(pid);
  });

  test('dshd removes its sockets and its probe when it stops', async () => {
    const script = `systemctl disable --now dshd; ${showState} $(systemctl is-active dshd-probe) $(ls -d /run/dsh)`;
    expect(await run(script)).toBe('inactive disabled inactive');
  });

  test('dshctl up restarts the unit only once, and dshctl down disables it', async () => {
    await run(`rm /etc/default/dsh; sed -i s/guest/h2/ /etc/dsh/cluster
      systemctl enable --now dshd; ${awaitDaemon}`);
    // The emulated guest can be too slow for the default timeouts.
    const up = 'dshctl up --timeout 5m 2>&1';
    expect(await run(up)).toMatch(/; dshd was started by systemd$/m);
    expect(await run(up)).toMatch(/; dshd is running$/m);
    expect(await run(`dshctl down --timeout 5m >&2; ${showState}`)).toBe('inactive disabled');
  });
}

/** Runs a script in which every command must succeed, and returns its trimmed output. */
async function run(script: string, host = 'h2', user: User = 'root'): Promise<string> {
  const result = await hosts.run(host, `${functions}\nset -e\n${script}`, {
    user,
    timeoutMs: BOOT_TIMEOUT_MS,
  });
  expect(result.status, result.stdout + result.stderr).toBe(0);
  return result.stdout.trim();
}

async function reboot(): Promise<void> {
  await hosts.run('h2', 'touch /run/previous-boot; systemctl reboot');
  const probe = '[ ! -e /run/previous-boot ] && systemctl is-active multi-user.target';
  const hasBooted = async () => (await hosts.run('h2', probe)).status === 0;
  await waitUntil('the guest to reboot', hasBooted, BOOT_TIMEOUT_MS);
}
