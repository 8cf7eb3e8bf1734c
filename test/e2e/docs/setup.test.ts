/** Follows the guides to installing dsh, and to setting up and repairing a cluster. */
import { describe, test } from 'vitest';
import {
  guideTags,
  INSTALL_DSH,
  NODE_MEASUREMENTS,
  useGuideHosts,
} from '../../fixtures/guide-hosts.ts';

describe('a guide shows what its commands print', { tags: guideTags }, () => {
  const { openReader, sudo, getHosts } = useGuideHosts(['kepler', 'curie']);

  test('install', async () => {
    const { follow } = await openReader('cp /opt/dsh-cluster-*.tgz .');
    await follow('docs/install.md');
  });

  test('hosts', async () => {
    const { follow } = await openReader(INSTALL_DSH);
    await follow('docs/hosts.md', {
      until: "Use a provider's ssh port",
      failing: ['dsh -H kepler hostname', 'ssh kepler ls pi'],
    });
  });

  test('troubleshooting', async () => {
    const { follow } = await openReader(INSTALL_DSH, 'dshctl up kepler curie');
    // An agent repairs the cluster by itself, and the doctor's own agent may do so before `dshctl up`.
    await sudo('newton', "while pkill -KILL -u anna -f ' [-]-agent '; do sleep 0.1; done");
    await sudo('kepler', 'pkill -KILL -x dshd');
    await follow('docs/troubleshooting.md', {
      failing: ['dshctl doctor'],
      varying: [/(?<=^round-trip time ).*/g, /(?<=^kepler .*; dshd )(?:was started|is running)/g],
    });
  });

  test('cluster', async () => {
    const { type, follow } = await openReader(INSTALL_DSH);

    async function becomeRoot(): Promise<void> {
      await getHosts().install('newton');
      await type('dshctl() { ssh -qt root@newton dshctl "$@"; }');
    }

    await follow('docs/cluster.md', {
      before: { 'dshctl up anna@curie': becomeRoot, 'dshctl drain': () => type('unset -f dshctl') },
      failing: ['dshctl up anna@curie'],
      varying: [...NODE_MEASUREMENTS, /^(?:newton|kepler|curie)$/g],
    });
  });
});
