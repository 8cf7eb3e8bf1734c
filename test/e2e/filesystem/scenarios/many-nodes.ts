/** Tests that the file servers of many nodes share their watches. The nodes are ssh names for one host. */
import { expect, onTestFinished, test } from 'vitest';
import type { ScenarioLab } from '../../../fixtures/scenario-lab.ts';

const WATCH_LIMIT = '/proc/sys/user/max_inotify_watches';

/** Defines the tests. */
export default function testManyNodes(lab: ScenarioLab): void {
  const run = (script: string) =>
    lab.runThroughDsh(`${functions}\n${script}`, { user: 'ben', timeoutMs: 600_000 });

  test('128 nodes stay warm and current on the watches of one', { timeout: 600_000 }, async () => {
    const script = `name_nodes 128; mkdir tree; seq 20 | split -l 1 - tree/
      read_tree() { dsh -v -H $1 sh -c 'cat tree/*' 2>&1 >$logs/$1.out | sed -n 's/.*waited for \\([0-9]*\\) round.*/\\1/p'; }
      read_tree n1 >/dev/null; first=$(count_watches)
      on_all read_tree >/dev/null; servers | wc -l
      [ $(count_watches) -le $((first + 20)) ] || echo "$first watches have become $(count_watches)"
      on_all read_tree | awk '$1 > 5 { print $1, "round trips" }'
      echo changed >tree/aa; on_all read_tree >/dev/null; head -qn 1 $logs/*.out | uniq -c | xargs`;
    expect(await run(script)).toBe('128\n128 changed\n');
  });

  test('each node keeps its watches when another exits, is killed or is stopped', async () => {
    const script = `name_nodes 4; echo old >file
      for node in $nodes; do dsh -H $node cat file >/dev/null; servers >$logs/$node; done
      server_of() { cat $logs/n$1 $logs/n$(($1 - 1)) 2>/dev/null | sort | uniq -u; }
      kill -KILL $(server_of 1); kill -STOP $(server_of 2); echo new >file
      dsh -H n3 cat file
      # These events fill the log twice, while n2 does not read it.
      dsh -H n3 sh -c 'until [ -e stop ]; do sleep 0.1; done' &
      perl -e 'for (1..20000) { open my $f, ">", "x" x 200; close $f; select undef, undef, undef, 0.01 unless $_ % 1000 }'
      touch stop; wait $!; kill -CONT $(server_of 2)
      for node in $nodes; do dsh -q -H $node cat file; done`;
    expect(await run(script)).toBe('new\n'.repeat(5));
  });

  test('a running command sees a change at once, whichever server has read the event', async () => {
    const script = `name_nodes 4; echo 0 >ball
      player='for turn in $(seq $0 4 199); do until [ "$(cat ball)" = $turn ]; do sleep 0.002; done; echo $((turn + 1)) >ball; done'
      for n in 0 1 2 3; do timeout 90 dsh -q -H n$((n + 1)) sh -c "$player" $n & done; wait; cat ball`;
    expect(await run(script)).toBe('200\n');
  });

  test('no node reads a stale file while all of them add and drop the same watches', async () => {
    await lab.runAsRoot('h1', `echo 400 >/run/few; mount --bind /run/few ${WATCH_LIMIT}`);
    onTestFinished(async () => void (await lab.runAsRoot('h1', `umount ${WATCH_LIMIT}`)));
    const script = `name_nodes 4; mkdir flat links; seq 200 | split -l 1 - flat/; ln flat/* links
      compare() { dsh -q -H $1 sh -c 'cat $(ls -d flat/* | shuf)' | sort | cmp - $logs/expected; }
      for round in $(seq 8); do
        for file in $(ls -d links/* | shuf -n 100); do echo $round-$file >$file; done
        sort flat/* >$logs/expected; on_all compare
        [ $(count_watches) -le 200 ] || echo too many watches
      done 2>&1 | grep -v 'raise fs.inotify'`;
    expect(await run(script)).toBe('');
  });

  test('an idle node gives up its descriptors, and stays warm and current', async () => {
    const script = `name_nodes 1; mkdir tree; seq 200 | split -l 1 - tree/; dsh -H n1 cat tree/* >/dev/null
      has_few() { [ $(as_root ls /proc/$(servers)/fd | wc -l) -lt 50 ]; }
      has_few && echo never had many; wait_for has_few
      echo changed >tree/aa; rm tree/ab; mv tree/ac tree/ab
      dsh -H n1 sh -c 'cat tree/*' | cmp - <(cat tree/*)`;
    expect(await run(script)).toBe('');
  });
}

/** A file server's descriptor 7 is the inotify instance of its watch group. */
const functions = String.raw`logs=$(mktemp -d -p /dev/shm)
grep -q 'Host n?' ~/.ssh/config ||
  { echo 'Host n? n?? n???'; ssh -G h2 | grep -E '^(hostname|port) '; } >>~/.ssh/config
name_nodes() { nodes=$(seq -f n%g $1); dshctl trust $nodes >/dev/null 2>&1; }
on_all() { local node count=0; for node in $nodes; do $1 $node & [ $((++count % 4)) != 0 ] || wait; done; wait; }
count_watches() { as_root grep -c ^inotify /proc/$(servers | head -1)/fdinfo/7; }
stop_agents; trap 'stop_agents; rm -r $logs' EXIT`;
