/** Tests the arguments and PATH entries that keep a command local: /run, /dev/shm and named pipes. */
import { expect, test } from 'vitest';
import type { ScenarioLab } from '../../../fixtures/scenario-lab.ts';

const setup = 'rm -rf /run/mine; install -d -o $user /run/mine';
const createTools = `mkdir new old; for each in new old; do echo "echo $each" >$each/tool; done
  chmod +x */tool`;

/** Defines the tests. */
export default function testRuntimeFiles(lab: ScenarioLab): void {
  const run = (script: string) => lab.runThroughDsh(script, { setup });

  test('a command that names such a path runs locally, or fails under -H', async () => {
    const output =
      await run(`ln -s /dev/shm 'a b'; ln -s /run/mine/new dangling; ln -s $PWD /run/mine/back
      for each in /dev/shm --out=/dev/shm/a/b \\
        'a b' dangling /run/mine/back/a ../../../dev//shm/a /var/run/a; do
        $on true "$each" 2>error; [ $? = 125 ] || echo "$each"
      done
      cat error; echo a >in; dsh -v cp in /run/mine/out; cat /run/mine/out`);
    expect(output).toMatch(
      /^dsh: h2: \/run\/a is node-local .* --node-dir \/run .*\na\ndsh: .*out cannot be forwarded\ndsh: h1\n$/,
    );
  });

  test("sockets, similar names and the node's own files do not count", async () => {
    const output =
      await run(`python3 -c 'import socket; socket.socket(socket.AF_UNIX).bind("/run/mine/.s.PGSQL.1")'
      $on true /var/run/postgresql --host=/run/mine /run/mine/.s.PGSQL.1 \\
        /running -Isrc/run http://host/run/a /dev/stdout >/run/mine/out
      $on --node-dir /dev/shm sh -c 'touch $0 && rm $0 && hostname' /dev/shm/own
      $on --node-dir /run test ! -e /run/mine && cd / && $on --no-mount test ! -e /run/mine; echo $?`);
    expect(output).toBe('h2\n0\n');
  });

  test('the text inside an argument is not searched', async () => {
    const output = await run(`$on echo 'add the /run endpoint' -DA=/run/a
      $on sh -c 'test -e /run/mine || hostname'`);
    expect(output).toBe('add the /run endpoint -DA=/run/a\nh2\n');
  });

  test('a command that names a named pipe runs locally, or fails under -H', async () => {
    const output = await run(`mkfifo p; ln -s p link
      for each in link --in=$PWD/p p; do $on true $each 2>error; echo $?; done; cat error
      echo a >p & dsh -v cat p; dsh --detach cp error p >/dev/null 2>&1; cmp p error`);
    expect(output).toMatch(
      /^(125\n){3}dsh: h2: \S+\/p is a named pipe, .*\na\ndsh: .*p cannot be forwarded\ndsh: h1\n$/,
    );
  });

  test('a named pipe on a descriptor is relayed', async () => {
    const output = await run(`mkfifo p q; ln -s /dev/stdin link
      echo a >p & echo b >q & $on cat /dev/stdin link /dev/fd/3 <(echo c) <p 3<q`);
    expect(output).toBe('a\nb\nc\n');
  });

  test.for(['anna', 'root'] as const)('disks in /run/media are forwarded for %s', async (user) => {
    const script = `export DSH_AGENT=$(mktemp -d)/agent DSH_AGENT_IDLE=5
      list() { $on sh -c 'ls -AF /run | grep -v media'; }; before=$(list)
      for disk in /run/media/me/{a,b}; do
        as_root mkdir -p $disk; mount_tmpfs $disk 1m; echo 1 >$disk/in
        $on cp $disk/in $disk/out; echo 2 >$disk/in
        (cd $disk; dsh -x h1 sh -c 'cat in >>out; hostname >>out'; xargs <out)
        wait_for as_root umount $disk 2>/dev/null; $on ls $disk; as_root rm -r /run/media
      done
      [ "$(list)" = "$before" ]; echo $?; $on ls /run/media/../mine 2>/dev/null; echo $?`;
    expect(await lab.runThroughDsh(script, { setup, user })).toBe('1 2 h2\n1 2 h2\n0\n125\n');
  });

  test('a PATH entry that passes through /run is resolved', async () => {
    const output =
      await run(`${createTools}; ln -s $PWD/new /run/mine/bin; ln -s /var/run/mine/bin link
      for each in /run/mine/bin $PWD/link; do PATH=$each:$PWD/old:$PATH $on sh -c 'tool; hostname'; done
      PATH=$PATH:/run/mine/bin $on tool`);
    expect(output).toBe('new\nh2\nnew\nh2\nnew\n');
  });

  test('a PATH entry in /run keeps its programs local, and gives other commands one notice', async () => {
    const output = await run(`${createTools}; mv new /run/mine; PATH=/run/none:/run/mine/new:$PATH
      dsh tool; $on tool 2>/dev/null; echo $?; $on hostname; $on hostname`);
    expect(output).toMatch(/^new\n125\nh2\nh2\ndsh: \/run\/mine\/new in PATH is node-local, .*\n$/);
  });
}
