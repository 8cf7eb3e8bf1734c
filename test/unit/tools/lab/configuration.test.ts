/** Tests the configuration that a lab generates, and its parser for status tables. */
import { describe, expect, test } from 'vitest';
import {
  formatClusterFile,
  daemonArguments,
  formatExports,
  knownHostsLine,
  sshConfiguration,
  sshdConfiguration,
} from '../../../../tools/lab/configuration.ts';
import { parseNodeNames } from '../../../../tools/lab/dshd.ts';
import { procfsFiles } from '../../../../tools/lab/procfs.ts';
import { quotaSettings } from '../../../../tools/lab/cpu-quota.ts';
import {
  parseAffinityCount,
  parseLoadavg,
  parseMeminfo,
} from '../../../../src/core/proc/proc-files.ts';

const h1 = { name: 'h1', address: '127.9.0.11', directory: '/tmp/lab/h1' };
const h2 = { name: 'h2', address: '127.9.0.12', directory: '/tmp/lab/h2' };

describe('the cluster file of a lab', () => {
  test('lists every host with its address and its own pool', () => {
    expect(formatClusterFile([h1, h2], () => '')).toBe(
      'h1 address=127.9.0.11 pool=127.9.0.11\nh2 address=127.9.0.12 pool=127.9.0.12\n',
    );
  });

  test('puts weights and attributes between the name and the address', () => {
    const fields = (_: unknown, index: number): string => ['2', '1 0.5 cpus=4'][index]!;
    expect(formatClusterFile([h1, h2], fields)).toBe(
      'h1 2 address=127.9.0.11 pool=127.9.0.11\nh2 1 0.5 cpus=4 address=127.9.0.12 pool=127.9.0.12\n',
    );
  });
});

test("sshd listens only on its host's address and uses the lab's keys", () => {
  const lines = sshdConfiguration('/tmp/lab', h2).split('\n');
  expect(lines).toContain('ListenAddress 127.9.0.12');
  expect(lines).toContain('HostKey /tmp/lab/h2/host_key');
  expect(lines).toContain('AuthorizedKeysFile /tmp/lab/key.pub');
});

test('ssh_config has an entry for each host, followed by the shared defaults', () => {
  const text = sshConfiguration('/tmp/lab', [h1, h2]);
  expect(text).toContain(
    'Host h1\n  HostName 127.9.0.11\nHost h2\n  HostName 127.9.0.12\nHost *\n',
  );
  expect(text).toContain('  UserKnownHostsFile /tmp/lab/known_hosts\n');
});

test('a known_hosts line has the address, the port and the key, without the comment', () => {
  expect(knownHostsLine(h1, 'ssh-ed25519 AAAAC3 dsh lab\n')).toBe(
    '[127.9.0.11]:2222 ssh-ed25519 AAAAC3\n',
  );
});

test("dshd's arguments give it the key, its name, its address and a private socket", () => {
  expect(daemonArguments('/tmp/lab', h1).join(' ')).toBe(
    '--file /tmp/lab/cluster --key /tmp/lab/cluster.key --name h1 --listen 127.9.0.11 --socket /tmp/lab/h1/dshd.sock',
  );
});

test('exported values are quoted if they contain shell metacharacters', () => {
  expect(formatExports({ A: '/run/x.sock', B: "it's $HOME", C: '' })).toBe(
    "export A=/run/x.sock\nexport B='it'\\''s $HOME'\nexport C=''\n",
  );
});

test('node names are the first fields of a status table, excluding the header', () => {
  expect(parseNodeNames('# node state\nh1 ok 0.00\nh2 low-memory 1.50\n\n')).toEqual(['h1', 'h2']);
});

test('an empty status table has no node names', () => {
  expect(parseNodeNames('')).toEqual([]);
});

test("the daemon's parsers read back the values of a simulated /proc", () => {
  const files = procfsFiles({
    runnable: 5,
    loadavg: 2.5,
    cpus: 4,
    totalBytes: 2 ** 32,
    freeBytes: 2 ** 30,
  });
  // loadavg counts the process that reads it, which the daemon subtracts.
  expect(parseLoadavg(files.loadavg!)).toMatchObject({ oneMinute: 2.5, runnable: 6 });
  expect(parseMeminfo(files.meminfo!)).toEqual({ totalBytes: 2 ** 32, availableBytes: 2 ** 30 });
  expect(parseAffinityCount(files['self/status']!)).toBe(4);
});

test('a simulated /proc defaults to an idle host with one CPU and half its memory free', () => {
  const files = procfsFiles({});
  expect(parseLoadavg(files.loadavg!)).toMatchObject({ oneMinute: 0, runnable: 1 });
  expect(parseAffinityCount(files['self/status']!)).toBe(1);
  const memory = parseMeminfo(files.meminfo!)!;
  expect(memory.availableBytes).toBe(memory.totalBytes / 2);
});

test('a CPU quota is written to one file in cgroup v2, and to two in v1', () => {
  expect(quotaSettings(2, 25)).toEqual([['cpu.max', '25000 100000']]);
  expect(quotaSettings(1, 150)).toEqual([
    ['cpu.cfs_period_us', '100000'],
    ['cpu.cfs_quota_us', '150000'],
  ]);
});
