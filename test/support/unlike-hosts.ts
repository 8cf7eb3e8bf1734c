/**
 * Two hosts that share nothing and differ in all that machines differ in: the release of Debian, packages,
 * users and their numbers, settings, and what directories of the same names contain. Dsh is on both.
 */
import { type FreshHosts, startFreshHosts } from './fresh-hosts.ts';

export const unlikeNeeds: string[] = ['namespaces', 'iproute2', 'openssh-server', 'debian-root'];

/** Anna has another number on h2, and hers here is somebody else's there. */
const users = `userdel -r ben; usermod -u 3001 anna; groupmod -g 3001 anna; chown -R anna: ~anna
  groupadd -g 4000 team; useradd -m -u 1000 -s /bin/sh eve; usermod -aG team anna`;

/** Where commands run: the same names on both hosts, and on h1 a link as well. */
const directories = `for owner in root anna; do
    home=$(eval echo ~$owner); install -d -o $owner /srv/$owner /srv/$owner/x
    echo $(hostname) >/srv/$owner/x/who; echo $(hostname) >$home/who; ln -s /srv/$owner/x $home/link
  done
  mkdir -p /opt/bin /opt/$(hostname)
  printf '#!/bin/sh\\necho sort of %s\\n' $(hostname) >/opt/bin/sort; chmod 755 /opt/bin/sort`;

/** What only h1 has. */
const own = 'install -d -m 1777 /data; ln -s home /homes';

export async function startUnlikeHosts(): Promise<FreshHosts> {
  const fresh = await startFreshHosts(['h1', 'h2'], 'h2');
  const prepare = async (host: string, line: string): Promise<void> => {
    const { status, stdout, stderr } = await fresh.run(host, `set -e; ${line}`);
    if (status !== 0) throw new Error(`cannot prepare ${host}: ${stdout}${stderr}`);
  };
  try {
    await Promise.all([
      prepare('h1', `groupadd -g 1500 team; usermod -aG team anna; ${directories}; ${own}`),
      prepare('h2', `${users}; ${directories}; rm -r /opt/bin`),
    ]);
    await fresh.install('h1');
    await prepare('h1', 'dshctl up h2');
  } catch (error) {
    await fresh.close();
    throw error;
  }
  return fresh;
}
