/** Tests `--localhost` and the defaults that docs/localhost.md describes. */
import { expect, test } from 'vitest';
import { parseLocalhost } from '../../../../src/agent/localhost-option.ts';
import { mayConnectToPath, mayConnectToPort } from '../../../../src/agent/sockets/policy.ts';

function mayConnect(
  target: number | string,
  lists: string[],
  { directory = '/home/ann/app', isRoot = false } = {},
): boolean {
  const option = parseLocalhost(lists, directory);
  if (!option.ok) throw new Error(option.reason);
  const policy = {
    ...option.value,
    isRoot,
    home: '/home/ann',
    directories: [directory] as const,
    sshAgentPath: '/home/ann/app/keys',
  };
  return typeof target === 'number'
    ? mayConnectToPort(policy, target)
    : mayConnectToPath(policy, target);
}

test.for([
  5432,
  6006,
  '/run/postgresql/.s.PGSQL.5432',
  '/tmp/.s.PGSQL.5433',
  '/run/mysqld/mysqld.sock',
  '/run/redis/redis-server.sock',
  '/home/ann/app/tmp/puma.sock',
])('%s is permitted, but for root only on request', (target) => {
  expect(mayConnect(target, [])).toBe(true);
  expect(mayConnect(target, [], { isRoot: true })).toBe(false);
  expect(mayConnect(target, ['node', 'caller'], { isRoot: true })).toBe(true);
  expect(mayConnect(target, [String(target)], { isRoot: true })).toBe(true);
  expect(mayConnect(target, ['1024-9999,/'], { isRoot: true })).toBe(true);
});

test.for([
  2375,
  6010,
  9222,
  9229,
  '/run/docker.sock',
  '/tmp/ssh-XXXXXXabcdef/agent.12',
  '/run/user/1000/gnupg/S.gpg-agent',
  '/tmp/tmux-1000/default',
  '/tmp/.X11-unix/X0',
  '/run/user/1000/bus',
  '/run/user/1000/systemd/private',
  '/home/ann/app/keys',
  '/home/ann/app/docker.sock',
])('%s must be named exactly', (target) => {
  expect(mayConnect(target, ['caller,1-65535,/'])).toBe(false);
  expect(mayConnect(target, [String(target)])).toBe(true);
});

test.for(['/', '/home', '/home/ann', '/tmp', '/var/tmp'])(
  'working in %s permits nothing',
  (directory) => {
    const path = `${directory}/a.sock`.replace('//', '/');
    expect(mayConnect(path, [], { directory })).toBe(false);
    expect(mayConnect(path, ['./a.sock'], { directory })).toBe(true);
  },
);

test.for(['', '0', '65536', '9-8', '80,', 'nodes', 'node,80', '22'])(
  'the list %j is invalid',
  (list) => {
    expect(parseLocalhost([list], '/')).toMatchObject({ ok: false });
  },
);
