/** Tests what ben can do to anna's and root's processes, and what he can see of her commands. */
import { expect, onTestFinished, test } from 'vitest';
import type { BareHosts } from '../../../fixtures/bare-hosts.ts';
import { idleNvidiaSmi } from '../../../fixtures/scripted-gpus.ts';

/** Starts a process that outlives its script, and prints its PID once it has created `ready`. */
const startVictim = (code = '') => `rm -f ready
  setsid python3 -c "import socket, time; ${code}open('ready', 'w'); time.sleep(900)" &>/dev/null &
  wait_for test -e ready; echo $!`;

/** Binds a socket whose name forges a row of /proc/net/unix. Arguments: the victim's path, the forged one. */
const forgeRow = String.raw`import socket, sys, time
inode = next(row.split()[6] for row in open('/proc/net/unix') if row.endswith(sys.argv[1] + '\n'))
forged = socket.socket(socket.AF_UNIX)
forged.bind('\0\n0 0 0 00010000 0 0 %s %s' % (inode, sys.argv[2]))
print('forged', flush=True); time.sleep(900)`;

/** Lists a job that claims everything about another process. Arguments: its user and its PID. */
const forgeJob = String.raw`import json, pwd, socket, sys, time
user, pid = sys.argv[1], int(sys.argv[2])
label = dict(user=user, command='runaway', clientPid=pid, clientUid=pwd.getpwnam(user).pw_uid,
  clientStartTicks=int(open('/proc/%d/stat' % pid).read().split()[21]))
constraints = dict(only=[], exclude=[], cpus=0, memoryBytes=0)
daemon = socket.socket(socket.AF_UNIX); daemon.connect('/run/dsh/dshd.sock')
daemon.send(json.dumps(dict(op='place', id=1, label=label, constraints=constraints)).encode() + b'\n')
daemon.recv(1); print('forged', flush=True); time.sleep(900)`;

const fetchPage = (url: string) =>
  `python3 -c "import sys, urllib.request as r; print(r.urlopen(sys.argv[1]).read().decode())" ${url}`;

/** Defines the tests. */
export default function testOtherUsers(hosts: BareHosts): void {
  const asBen = (script: string) => hosts.fresh.run('h1', script, { user: 'ben' });
  const isAlive = async (pid: string) =>
    (await hosts.sudo('h1', `grep -s '^State:' /proc/${pid}/status || :`)).includes('sleeping');

  async function attack(program: string, ...args: string[]): Promise<void> {
    const { stdout } = await asBen(`cat >attack.py <<'END'\n${program}\nEND
      setsid -f python3 attack.py ${args.join(' ')} 2>&1 | head -n 1`);
    expect(stdout).toBe('forged\n');
  }

  async function startSystemDaemon(): Promise<void> {
    onTestFinished(
      async () => void (await hosts.sudo('h1', 'dshctl down; rm -r /etc/dsh /run/dsh')),
    );
    await hosts.sudo('h1', 'dshctl up');
  }

  test('a forged socket does not make dshctl down stop another process', async () => {
    await hosts.check('dshctl up');
    const daemon = await hosts.check('pgrep -x dshd');
    const victim = await hosts.check(startVictim("s = socket.socket(1); s.bind('editor.sock'); "));
    await attack(forgeRow, 'editor.sock', '/tmp/dsh-1000/dshd.sock');
    await hosts.check('dshctl up; dshctl down');
    expect([await isAlive(victim), await isAlive(daemon)]).toEqual([true, false]);
  });

  test("a forged socket does not make root's dshctl down stop a user's daemon", async () => {
    await hosts.check('dshctl up');
    const daemon = await hosts.check('pgrep -x dshd');
    await startSystemDaemon();
    await attack(forgeRow, '/tmp/dsh-1000/dshd.sock', '/run/dsh/dshd.sock');
    await hosts.sudo('h1', 'dshctl down');
    expect(await hosts.sudo('h1', 'pgrep -x dshd -r R,S,D')).toBe(daemon);
  });

  test('a forged job does not make dshctl kill signal another process', async () => {
    await startSystemDaemon();
    const victims = [await hosts.check(startVictim()), await hosts.sudo('h1', startVictim())];
    await attack(forgeJob, 'anna', victims[0]!);
    await attack(forgeJob, 'root', victims[1]!);
    const listForged = `dshctl jobs | awk '/runaway/ { print $1 }'`;
    const kill = `dshctl kill --all || :; for job in $(${listForged}); do ! dshctl kill $job; done`;
    expect((await hosts.check(kill)).match(/it belongs to ben/g)).toHaveLength(2);
    expect((await hosts.sudo('h1', kill)).match(/does not belong to ben/g)).toHaveLength(2);
    expect(await Promise.all(victims.map(isAlive))).toEqual([true, true]);
    await hosts.sudo('h1', `kill ${victims[1]}`);
  });

  test('on a shared daemon, only its user and root can kill a job', async () => {
    await startSystemDaemon();
    await hosts.check(`for name in first second; do
      setsid -f sh -c "dsh sh -c 'touch $name; exec sleep 900'; touch $name-ended" &>/dev/null
      wait_for test -e $name; done`);
    const kill = (name: string) => `dshctl kill $(dshctl jobs | awk '/${name}/ { print $1 }')`;
    expect((await asBen(kill('first'))).stderr).toContain('it belongs to anna');
    await hosts.check(`test ! -e first-ended; ${kill('first')}; wait_for test -e first-ended`);
    await hosts.sudo('h1', `${kill('second')}; wait_for test -e ~anna/second-ended`);
  });

  test('another user can neither read the key nor stop the daemon', async () => {
    await startSystemDaemon();
    await hosts.check('dshctl status');
    const daemon = await hosts.sudo('h1', 'pgrep -x dshd');
    // This name is too long once its bytes are replaced with U+FFFD.
    const longName = String.raw`/dev/shm/dsh-drain$(printf '\377%.0s' {1..200})`;
    const { stdout } =
      await asBen(`cat /etc/dsh/key; dshctl down >&2; kill ${daemon}; touch ${longName}
      python3 -c "import socket; socket.socket(1).connect('/run/dsh/dshd.sock.admin'); print('admin')"
      dshctl drain >&2; until dshctl status | grep -q drain; do sleep 0.1; done; dshctl resume >&2
      rm ${longName}`);
    expect(stdout).toBe('');
    expect(await hosts.sudo('h1', 'pgrep -x dshd')).toBe(daemon);
  });

  test("a shared daemon's page obeys DSH_SHOW, and no port is open to other hosts", async () => {
    await startSystemDaemon();
    const jobs = fetchPage('http://localhost:8383/api/v1/jobs');
    await hosts.check(`DSH_SHOW=nothing dsh true secret
      dshctl wait $(DSH_SHOW=nothing dsh --detach --name secret true secret)
      dshctl wait $(dsh --detach --name public true); wait_for eval '${jobs} | grep -q public'`);
    const { stdout } = await asBen(jobs);
    expect([JSON.parse(stdout).jobs.length, stdout.includes('secret')]).toEqual([3, false]);
    const listOpen = (host: string) =>
      `for port in 8181 8282 8383; do ! (: </dev/tcp/${host}/$port) 2>/dev/null || echo $port; done`;
    expect(await hosts.check(listOpen('127.0.0.1'))).toBe('8181\n8282\n8383');
    expect(await hosts.check(listOpen('h1'), 'h2')).toBe('');
  });

  test('a shared daemon shows the arguments of finished commands only to their user', async () => {
    await startSystemDaemon();
    const list = 'dshctl jobs --finished';
    await hosts.check(`dsh true first-secret; dshctl wait $(dsh --detach true second-secret)`);
    expect((await hosts.check(list)).match(/true \w+-secret/g)).toHaveLength(2);
    await expect.poll(async () => (await asBen(list)).stdout.match(/ true$/gm)).toHaveLength(2);
    const { stdout } = await asBen(fetchPage('http://localhost:8383/api/v1/jobs'));
    expect(JSON.parse(stdout).jobs).toMatchObject([{ command: 'true' }, { command: 'true' }]);
  });

  test('the explanation of a pending job shows another user no command', async () => {
    const url = /web page: (\S+?)\/?$/m.exec(await hosts.check('dshctl up'))![1]!;
    const explainAll = `for job in $(seq 9); do exec 3<>/dev/tcp/127.0.0.1/${new URL(url).port}
      printf 'GET /api/v1/explain/%s HTTP/1.0\\r\\nHost: localhost\\r\\n\\r\\n' $job >&3; cat <&3; done`;
    await hosts.check(`for _ in 1 2; do setsid -f dsh --cpus $(nproc) sh -c 'sleep 900' secret &>/dev/null; done
      explain_all() { ${explainAll}; }; wait_for eval 'explain_all | grep -q secret'`);
    const { stdout } = await asBen(explainAll);
    expect([stdout.includes('404'), stdout.includes('secret')]).toEqual([true, false]);
  });

  test("a GPU's job shows another user neither its command nor its name", async () => {
    const program = '/usr/local/bin/nvidia-smi';
    onTestFinished(async () => void (await hosts.sudo('h1', `rm ${program}`)));
    await hosts.sudo(
      'h1',
      `cat >${program} <<'END'\n#!/bin/sh\n${idleNvidiaSmi()}END\nchmod 755 ${program}`,
    );
    const url = /web page: (\S+?)\/?$/m.exec(await hosts.check('dshctl up'))![1]!;
    const fetchJobs = fetchPage(`${url}/api/v1/jobs`);
    await hosts.check(`wait_for eval 'dshctl status | grep -q gpu0'
      for _ in 1 2; do dsh --detach --gpus 1 --name secret-name sh -c 'sleep 900' secret-argument; done
      wait_for eval '${fetchJobs} | grep secret-name | grep -q gpuUtilization'
      wait_for eval 'dshctl status | grep -q "allocated.*anna"'`);
    const { jobs } = JSON.parse((await asBen(fetchJobs)).stdout);
    expect(jobs).toMatchObject([{ gpuIndexes: [0], gpuUtilization: 0 }, { state: 'pending' }]);
    const explanations = jobs.map(({ job }: { job: number }) => `/api/v1/explain/${job}`);
    const paths = ['/api/v1/jobs', '/api/v1/nodes', '/metrics', ...explanations];
    const { stdout } = await asBen(`for path in ${paths.join(' ')}; do
      exec 3<>/dev/tcp/127.0.0.1/${new URL(url).port}
      printf 'GET %s HTTP/1.0\\r\\nHost: localhost\\r\\n\\r\\n' $path >&3; cat <&3; done`);
    expect(stdout.match(/HTTP\/1.1 \d+/g)!.map((line) => line.slice(-3))).toEqual([
      '200',
      '200',
      '200',
      '200',
      '404',
    ]);
    expect(stdout).toContain('"state":"allocated"');
    expect(stdout).not.toMatch(/secret|sleep/);
  });

  test("a single-user cluster's page shows commands only to its user, also through ssh -L", async () => {
    const url = /web page: (\S+?)\/?$/m.exec(await hosts.check('dshctl up'))![1]!;
    await hosts.check(`dsh echo secret-argument
      dshctl wait $(dsh --detach --name secret-name true secret-argument)
      wait_for eval '${fetchPage(`${url}/api/v1/jobs`)} | grep -q secret-name'`);
    const { stdout } = await asBen(fetchPage(`${url}/api/v1/jobs`));
    expect(JSON.parse(stdout).jobs).toMatchObject([{ command: '' }, { command: '' }]);
    expect(stdout).not.toContain('secret');
    expect((await asBen(fetchPage(`${url}/metrics`))).stdout).toContain('dsh_');

    const throughSsh = (port: number) =>
      `ssh -fN -L ${port}:${new URL(url).host} h1 &>/dev/null; ${fetchPage(`http://localhost:${port}/api/v1/jobs`)}`;
    expect(await hosts.check(throughSsh(9001), 'h2')).toContain('echo secret-argument');
    const { stdout: forwarded } = await hosts.fresh.run('h2', throughSsh(9002), { user: 'ben' });
    expect(JSON.parse(forwarded).jobs).toMatchObject([{ command: '' }, { command: '' }]);
  });
}
