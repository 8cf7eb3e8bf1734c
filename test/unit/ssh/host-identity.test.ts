/** Tests which destinations count as the same host, with the real `ssh -G`. */
import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readHostIdentity } from '../../../src/ssh/host-identity.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const config = `${createTemporaryDirectory()}/config`;
writeFileSync(
  config,
  `Host box twin jumped proxied named-*\n HostName 192.0.2.1\n User ann
Host twin\n IdentityFile /other\n Compression yes
Host jumped\n ProxyJump gate
Host proxied\n ProxyCommand nc %h 22
Host named-*\n ProxyCommand connect %n\n`,
);

test.for([
  ['box', [], 'ann@192.0.2.1:22'],
  ['twin', [], 'ann@192.0.2.1:22'],
  ['root@box', [], 'root@192.0.2.1:22'],
  ['ssh://box:2201', [], 'ann@192.0.2.1:2201'],
  ['box', ['-p', '2201'], 'ann@192.0.2.1:2201'],
  ['jumped', [], 'ann@192.0.2.1:22 through gate'],
  ['proxied', [], 'ann@192.0.2.1:22 through nc %h 22'],
  ['named-a', [], 'ann@192.0.2.1:22 through connect %n for named-a'],
] as const)(
  '%s with %j is %s',
  { tags: ['openssh-server'] },
  async ([destination, options, identity]) => {
    const remoteShell = ['ssh', '-F', config, ...options];
    expect(await readHostIdentity({ destination, remoteShell })).toBe(identity);
  },
);

test('with another remote shell, the command line counts', async () => {
  const remoteShell = ['enter', '--context', 'a b'];
  expect(await readHostIdentity({ destination: 'box', remoteShell })).toBe(
    "enter --context 'a b' box",
  );
});
