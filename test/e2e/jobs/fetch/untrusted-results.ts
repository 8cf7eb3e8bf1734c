/** Checks that a fetch installs nothing harmful. These tests share the lab of `fetch.test.ts`. */
import { expect, test } from 'vitest';
import { greeting } from '../../../../src/handover/protocol.ts';
import { listSkipped, PROJECT } from '../../../fixtures/handover-scripts.ts';
import { parseLabels } from '../../../fixtures/labels.ts';
import type { Laptop } from '../../../fixtures/laptop.ts';

/** Defines the tests. */
export function defineUntrustedResultTests(run: Laptop['run']): void {
  test('writes nothing through links, in .git, or with special modes', async () => {
    const { stdout, stderr } = await run(`${PROJECT} mkdir ~/outside; echo mine >~/outside/file
      finish :; dshctl fetch $job >&2; on_node 'mkdir -p out/.git/hooks .GIT; touch out/new file out/.git/hooks/a .git/a tool; chmod 6755 tool; mkfifo pipe
        ln -s ../outside up; ln -s /etc etc; ln -s .git repository; ln -s $PWD/tool latest'
      cd $R; ln -s ~/outside out; ln -s ~/outside/file file; dshctl fetch $job; label conflictStatus echo $?; rm out file
      dshctl fetch $job >/dev/null; label nextStatus echo $?; label outside cat ~/outside/*
      label files ls -A ~/outside/* out/* ../../.git/a; label mode stat -c %a tool; label link readlink latest`);
    expect(parseLabels(stdout)).toEqual({
      conflictStatus: '1',
      nextStatus: '1',
      outside: 'mine',
      files: '/home/anna/outside/file\nout/new',
      mode: '755',
      link: 'tool',
    });
    expect(stderr).toContain('conflict in out, out/new: the local link out is in its way');
    expect(listSkipped(stderr)?.join(' ')).toBe('.GIT etc out/.git pipe repository up');
  });

  test('creates no bare repository, and keeps the snapshot that has one', async () => {
    const { stdout, stderr } = await run(`${PROJECT} finish 'git init -q --bare r'
      dshctl fetch $job >&2; label fetchStatus echo $?; label isBare git -C $R/r rev-parse --is-bare-repository
      dshctl clean $job; label cleanStatus echo $?`);
    expect(parseLabels(stdout), stderr).toEqual({
      fetchStatus: '1',
      isBare: expect.stringMatching(/^(?:false)?$/),
      cleanStatus: '1',
    });
    expect(stderr).toMatch(
      /skipped r\/HEAD: git would take its directory for a repository; copy it/,
    );
  });

  test('does not advise fetching what cannot be fetched', async () => {
    const { stderr } = await run(
      `${PROJECT} finish 'mkfifo pipe'; dshctl fetch $job >&2; dshctl clean $job`,
    );
    expect(stderr).toMatch(/job \S+ has made pipe, which cannot be fetched/);
  });

  test('obeys the export policy', async () => {
    const { stdout, stderr } = await run(
      `${PROJECT} finish 'touch krb5cc_1 ok'; dshctl fetch $job >&2; ls $R`,
    );
    expect(stdout).toBe('ok\n');
    expect(listSkipped(stderr)).toEqual(['krb5cc_1']);
  });

  test('rejects the names that only a malicious node would send', async () => {
    const names = ['../escaped', '.git/hooks/a', '/tmp/escaped', 'a/../../escaped'];
    const value = ['.', ...names].map((name) => ({
      name,
      kind: 'directory',
      size: 0,
      version: '',
    }));
    const { status, stderr } =
      await run(`${PROJECT} echo 'exec ssh "$@"' >rsh; DSH_RSH="sh $PWD/rsh" finish true
      printf '%s\\n' '${JSON.stringify(greeting)}' '{"value":[]}' '${JSON.stringify({ value })}' '{"value":{"tips":[]}}' '{"value":[]}' >response; echo 'echo dsh-ready; cat response -' >rsh; dshctl fetch $job; status=$?
      echo 'exec ssh "$@"' >rsh; exit $status`);
    expect({ status, skipped: listSkipped(stderr) }).toEqual({ status: 1, skipped: names });
  });
}
