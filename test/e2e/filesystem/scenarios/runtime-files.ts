/** Tests arguments and PATH entries that lead into /run or /dev/shm, of which each node has its own. */
import { expect, test } from 'vitest';
import type { ScenarioLab } from '../../../fixtures/scenario-lab.ts';

const setup = 'rm -rf /run/mine; install -d -o $user /run/mine';
const createTools = `mkdir new old; for each in new old; do echo "echo $each" >$each/tool; done
  echo tool >script; chmod +x */tool script`;

/** Defines the tests. */
export default function testRuntimeFiles(lab: ScenarioLab): void {
  const run = (script: string) => lab.runThroughDsh(script, { setup });

  test('a command that names such a path runs locally, or fails under -H', async () => {
    const output =
      await run(`ln -s /dev/shm 'a b'; ln -s /run/mine/new dangling; ln -s $PWD /run/mine/back
      for each in /dev/shm --out=/dev/shm/a/b -o/run/a -cf/dev/shm/a of=/var/run/a 'echo >"/dev/shm/a"' \\
        'a b' dangling /run/mine/back/a ../../../dev//shm/a file:///run/a; do
        $on true "$each" 2>error; [ $? = 125 ] || echo "$each"
      done
      cat error; dsh -v sh -c 'echo a >/run/mine/out'; cat /run/mine/out`);
    expect(output).toMatch(
      /^dsh: h2: \/run\/a is node-local .* --node-dir \/run .*\na\ndsh: .*out cannot be forwarded\ndsh: h1\n$/,
    );
  });

  test("sockets, similar names and the node's own files do not count", async () => {
    const output =
      await run(`python3 -c 'import socket; socket.socket(socket.AF_UNIX).bind("/run/mine/.s.PGSQL.1")'
      $on true /var/run/postgresql 'host=/run/mine port=1' 'unix:///run/mine/.s.PGSQL.1?db=0' \\
        /running -Isrc/run http://host/run/a '"$HOME"/run $(pwd)/run' /dev/stdout >/run/mine/out
      $on --node-dir /dev/shm sh -c 'touch /dev/shm/own && rm /dev/shm/own && hostname'
      $on --node-dir /run test ! -e /run/mine && cd / && $on --no-mount test ! -e /run/mine; echo $?`);
    expect(output).toBe('h2\n0\n');
  });

  test('patterns and macros are not paths', async () => {
    const output = await run(`echo /run >f; $on sed -n /run/p f; $on awk '/run/ {print}' f
      $on grep -c /run f; $on true '-DA="/run/a"'
      for each in 'grep -f /run/a f' 'grep /run/a -ea' 'grep a /run/a' 'awk /run/{print>"/run/a"} f'; do
        $on $each 2>/dev/null; echo $?
      done`);
    expect(output).toBe(`/run\n/run\n1\n${'125\n'.repeat(4)}`);
  });

  test('a PATH entry that passes through /run is resolved', async () => {
    const output =
      await run(`${createTools}; ln -s $PWD/new /run/mine/bin; ln -s /var/run/mine/bin link
      for each in /run/mine/bin $PWD/link; do PATH=$each:$PWD/old:$PATH $on sh -c 'tool; hostname'; done
      PATH=$PATH:/run/mine/bin $on tool`);
    expect(output).toBe('new\nh2\nnew\nh2\nnew\n');
  });

  test('a PATH entry in /run matters only if the command may use it', async () => {
    const output = await run(`${createTools}; mv new /run/mine; PATH=/run/mine/new:/run/none:$PATH
      $on hostname; dsh tool; PATH=$PATH:$PWD/old
      for each in tool 'env tool' ./script 'sh script'; do $on $each 2>/dev/null; echo $?; done; $on hostname`);
    expect(output).toMatch(
      /^h2\nnew\n(125\n){4}h2\ndsh: \/run\/mine\/new\/tool is node-local, so .*\n$/,
    );
  });
}
