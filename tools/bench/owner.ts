/** What the owner of a machine notices while commands of others want all its CPUs. */
import { availableParallelism } from 'node:os';
import { runOn, startBenchLab, warmUp } from './bench-lab.ts';
import { type Figure, median, percentile } from './statistics.ts';
import { makeRow, type Row } from './result-row.ts';
import type { Setting } from './context.ts';
import { unpackLua } from './source-tree.ts';
import { buildHelper } from './timing.ts';

const IDLE = 'idle machine';
/** All hosts have the CPUs of this machine. h2 gives the priority that is usual where somebody sits. */
const guests = { dsh: 'h2', [IDLE]: '', 'with nice=0': 'h3' };

/** Prints the delays, and then the milliseconds of the build. */
const script = `set -e; host=$1 cpus=$2; shift 2; make -s clean
[ -z "$host" ] || for i in $(seq $((cpus + 1))); do
  dsh -H $host sh -c 'while gcc -O2 -c lvm.c -o /dev/null; do :; done' &
done
sleep 1; "$@"
before=$(date +%s%3N); make -s -j$cpus linux; echo $(($(date +%s%3N) - before))
[ -z "$host" ] || kill $(jobs -p); wait`;

export async function benchOwner(setting: Setting): Promise<readonly Row[]> {
  if (!setting.has('owner', ['make', 'dpkg-dev', 'source:lua5.4'])) return [];
  const attributes = (host: string): string => `nice=${host === 'h2' ? 19 : 0}`;
  const lab = await startBenchLab(setting, { hosts: 3, attributes });
  await warmUp(lab, 'h1', ['h2', 'h3']);
  const { directory } = await unpackLua(`${setting.directory}/lua`);
  const sleeper = [await buildHelper(setting, 'wake-up'), String(setting.count(600, 100))];
  const runs = new Map<string, number[][]>(Object.keys(guests).map((name) => [name, []]));
  for (let round = setting.count(5, 1); round > 0; round -= 1) {
    for (const [name, host] of Object.entries(guests)) {
      const words = [
        'bash',
        '-c',
        script,
        'bash',
        host,
        String(availableParallelism()),
        ...sleeper,
      ];
      const printed = await runOn(lab, 'h1', words, { directory, deadlineMs: 600_000 });
      runs.get(name)!.push(printed.trim().split('\n').map(Number));
    }
  }
  const row = (
    what: string,
    unit: string,
    times: number,
    read: (all: number[][]) => Figure,
  ): Row => {
    const { dsh, ...peers } = Object.fromEntries([...runs].map(([name, all]) => [name, read(all)]));
    const goal = {
      relation: '<=',
      limit: times * peers[IDLE]!.value,
      basis: `${times} x idle`,
    } as const;
    return makeRow(['owner', what], dsh!, unit, { goal, peers });
  };
  return [
    row('delay of a wake-up, p99', 'us', 1.5, (all) =>
      percentile(
        all.flatMap((run) => run.slice(0, -1)),
        99,
      ),
    ),
    row("the owner's build of Lua", 's', 1.1, (all) =>
      median(all.map((run) => run.at(-1)! / 1000)),
    ),
  ];
}
