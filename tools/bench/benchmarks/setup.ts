/** The `setup` benchmark: the first use of a host, `dshctl up`, and the recovery from a reboot. */
import { waitUntil } from '../../lab/wait.ts';
import type { BenchContext } from '../context.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import { startLabWithSeparateRoots } from '../separate-roots.ts';
import { median } from '../statistics.ts';
import { startUserSession, type UserSession } from '../user-session.ts';

/** Runs the measurements that docs/benchmarks.md describes. Each round starts with bare hosts. */
export async function benchSetup(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('setup', ['root', 'debian-root', 'nftables'])) return [];
  const hostCount = context.fullOrQuick(10, 2);
  const lab = await startLabWithSeparateRoots(context, { hosts: 1 + hostCount, isBare: true });
  const session = await startUserSession(lab);
  await lab.host('h1').setLink('lan');
  const rounds: Round[] = [];
  while (rounds.length < context.fullOrQuick(5, 1)) {
    rounds.push(await measureRound(session));
    context.log(`round ${rounds.length} is done`);
  }
  const medianOf = (key: keyof Round) => median(rounds.map((round) => round[key]));
  return [
    makeRow(['setup', 'first `dsh -H host true`'], medianOf('firstUseSeconds'), 's', {
      '`ssh host true`': medianOf('sshSeconds'),
    }),
    makeRow(['setup', 'data sent by that command'], medianOf('sentMegabytes'), 'MB'),
    makeRow(['setup', `\`dshctl up\` for ${hostCount} hosts`], medianOf('upSeconds'), 's'),
    makeRow(['setup', 'a rebooted node takes work'], medianOf('recoverySeconds'), 's'),
  ];
}

type Round = Awaited<ReturnType<typeof measureRound>>;

async function measureRound(session: UserSession) {
  const countSentBytes = async (): Promise<number> =>
    Number((await session.run('cat /sys/class/net/eth0/statistics/tx_bytes')).stdout);
  const sshSeconds = await timeSeconds(session, 'ssh h2 true');
  const sentBefore = await countSentBytes();
  await timeSeconds(session, 'dshctl trust h2');
  const firstUseSeconds = await timeSeconds(session, 'dsh -H h2 true');
  const sentMegabytes = ((await countSentBytes()) - sentBefore) / 1e6;
  await timeSeconds(session, 'dshctl uninstall');
  const names = session.lab.hosts.slice(1).map(({ name }) => name);
  const upSeconds = await timeSeconds(session, `dshctl up ${names.join(' ')}`);
  await reboot(session, 'h2');
  // Unlike a plain -H, a queued command needs the node's daemon.
  const recoverySeconds = await timeSeconds(session, 'dsh true && dsh -q --wait -H h2 true');
  await timeSeconds(session, 'dshctl uninstall');
  return { sshSeconds, firstUseSeconds, sentMegabytes, upSeconds, recoverySeconds };
}

async function reboot(session: UserSession, name: string): Promise<void> {
  const host = session.lab.host(name);
  await host.powerOff();
  await session.run('rm -r /tmp/dsh-$UID', name);
  await waitUntil(
    `${name} to be down`,
    async () => !(await session.run('dshctl status --names')).stdout.includes(name),
  );
  await host.start();
  await host.mend();
}

async function timeSeconds(session: UserSession, script: string): Promise<number> {
  const startMs = performance.now();
  const { status, stdout, stderr } = await session.run(script);
  if (status !== 0) throw new Error(`${script}: ${stdout}${stderr}`);
  return (performance.now() - startMs) / 1000;
}
