/** Tests `npm run provision` on a throwaway Debian system. */
import { describe, expect, test } from 'vitest';
import { runOnMinimalDebian } from './minimal-debian.ts';

const provision = 'npm run provision -- openssh-server';

describe('provisioning', {
  tags: ['root', 'privileged-namespaces', 'mmdebstrap'],
}, () => {
  test('installs a server without starting it', async () => {
    // A fake init system that records any request to start a service.
    const init = `printf '#!/bin/sh\\ntouch /started\\n' >/usr/sbin/invoke-rc.d`;
    const line = `${init} && ${provision}`;
    const { status, stdout, changes } = await runOnMinimalDebian({ user: 'root' }, line);
    expect(status, stdout).toBe(0);
    expect(changes).toContain('/usr/sbin/sshd');
    expect(changes).not.toContain('/started');
  });

  test('leaves no policy-rc.d behind if it is killed', async () => {
    // When this shell exits, the kernel kills all other processes in its PID namespace.
    const line = `{ ${provision} & until [ -e /usr/bin/ssh ]; do kill -0 $! || exit; sleep 0.1; done; }`;
    const { changes } = await runOnMinimalDebian({ user: 'root' }, line);
    expect(changes).toContain('/usr/bin/ssh');
    expect(changes).not.toContain('/usr/sbin/policy-rc.d');
  });
});
