/** The part of `shared-risks.ts` in which a command gets other input than its user expects. */
import { expect, test } from 'vitest';
import type { SshSessions } from './fixtures/ssh-sessions.ts';

/** Registers the tests. */
export function testInputs({ shell, lockstep }: SshSessions): void {
  test('an edit splits a sweep between two versions of its code', async () => {
    const script = `for version in old new; do echo echo $version >task; on 'sh task'; done`;
    expect(await shell(script)).toEqual(['old', 'new']);
  });

  test("a file watcher gets no event for another host's change", async () => {
    const script = `
      h1,h2: import ctypes; from select import select; libc = ctypes.CDLL(None); events = libc.inotify_init()
      h1,h2: _ = libc.inotify_add_watch(events, b'.', 0x100)
      h1: open('file', 'w').close()
      h1,h2: os.path.exists('file'), len(select([events], [], [], 0)[0])
      h1,h2: os.close(events)`;
    expect(await lockstep(script)).toEqual(['h1: (True, 1)', 'h2: (True, 0)']);
  });

  test('a running command misses a recent change', async () => {
    const script = `
      h2: os.path.exists('file')
      h1: open('file', 'w').close()
      h2: os.path.exists('file')`;
    expect(await lockstep(script)).toEqual(['h2: False', 'h2: False']);
  });
}
