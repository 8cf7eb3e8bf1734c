/**
 * NFS tests for coherence: a change to a file on one node must be visible on another node
 * immediately.
 */
import { describe, expect, test } from 'vitest';
import type { Hosts } from './fixtures/hosts.ts';
import { shellQuote } from '../../../tools/lab/configuration.ts';

interface Scenario {
  readonly title: string;
  /** Creates the initial files. */
  readonly before?: string;
  /** Fills a node's NFS cache with the state before the change. It may fail. */
  readonly prime: string;
  readonly change: string;
  /**
   * Observes the result, mostly without opening files, because open alone makes an NFS client
   * revalidate.
   */
  readonly check: string;
  readonly expected: string;
}

const scenarios: readonly Scenario[] = [
  {
    title: 'a file that did not exist',
    prime: 'stat a',
    change: 'echo new >a',
    check: 'stat -c %s a',
    expected: '4',
  },
  {
    title: 'a file with new content of another size',
    before: 'echo old >a',
    prime: 'cat a',
    change: 'echo newer >a',
    check: 'stat -c %s a; cat a',
    expected: '6\nnewer',
  },
  {
    title: 'a file with new content of the same size',
    before: 'echo old >a; touch -d "2 minutes ago" a; touch b',
    prime: 'cat a; stat b',
    change: 'echo new >a',
    check: 'cat a; [ a -nt b ] && echo newer',
    expected: 'new\nnewer',
  },
  {
    title: 'a file renamed over another',
    before: 'echo old >a',
    prime: 'cat a',
    change: 'echo newer >b; mv b a',
    check: 'stat -c %s a; [ -e b ] || echo gone; cat a',
    expected: '6\ngone\nnewer',
  },
  {
    title: 'a removed file',
    before: 'echo old >a',
    prime: 'cat a',
    change: 'rm a',
    check: '[ -e a ] || echo gone',
    expected: 'gone',
  },
  {
    title: 'a new file in a new directory',
    prime: 'stat d/e/a',
    change: 'mkdir -p d/e; echo new >d/e/a',
    check: 'stat -c %s d/e/a',
    expected: '4',
  },
  {
    title: 'a new file in a recreated directory',
    before: 'mkdir d; echo old >d/a',
    prime: 'cat d/a',
    change: 'rm -r d; mkdir d; echo newer >d/b',
    check: '[ -e d/a ] || echo gone; stat -c %s d/b',
    expected: 'gone\n6',
  },
  {
    title: 'a renamed directory',
    before: 'mkdir d; echo old >d/a',
    prime: 'cat d/a; stat e',
    change: 'mv d e',
    check: '[ -e d ] || echo gone; cat e/a',
    expected: 'gone\nold',
  },
  {
    title: 'a new file in a directory behind a symlink',
    before: 'mkdir d; ln -s d link',
    prime: 'stat link/a',
    change: 'echo new >link/a',
    check: 'stat -c %s link/a',
    expected: '4',
  },
  {
    title: 'a new file in a working directory behind a symlink',
    before: 'mkdir d; ln -s d link; cd link',
    prime: 'stat a',
    change: 'echo new >a',
    check: 'stat -c %s a',
    expected: '4',
  },
  {
    title: 'a retargeted symlink',
    before: 'echo one >a; echo three >b; ln -s a link',
    prime: 'cat link',
    change: 'ln -sf b link',
    check: 'readlink link; stat -L -c %s link',
    expected: 'b\n6',
  },
  {
    title: 'a new hard link',
    before: 'echo one >a',
    prime: 'stat a link',
    change: 'ln a link',
    check: 'stat -c %h a link',
    expected: '2\n2',
  },
  {
    title: 'changed permissions',
    before: 'echo one >a; chmod 644 a',
    prime: 'stat a',
    change: 'chmod 755 a',
    check: 'stat -c %a a',
    expected: '755',
  },
  {
    title: 'a truncated file',
    before: 'head -c 9000 /dev/zero >a',
    prime: 'cat a >/dev/null',
    change: 'truncate -s 10 a',
    check: 'stat -c %s a',
    expected: '10',
  },
];

/** These scenarios are slow, so they run in only one direction. */
const largeScenarios: readonly Scenario[] = [
  {
    title: '5,000 files',
    prime: 'stat f1 f4999',
    change: 'i=0; while [ $i -lt 5000 ]; do : >f$i; i=$((i+1)); done',
    check: 'stat -c %n f0 f1 f4999; ls | wc -l',
    expected: 'f0\nf1\nf4999\n5000',
  },
  {
    title: 'a file of 200 MB',
    prime: 'stat big',
    change: 'head -c 200000000 /dev/zero >big',
    check: 'stat -c %s big; tail -c 1 big | od -An -c; rm big',
    expected: '200000000\n  \\0',
  },
];

/**
 * Registers the coherence tests for each direction: remote to local, local to remote, and remote to
 * remote.
 */
export function testCoherence({ run }: Hosts): void {
  test('a command that names a named pipe runs locally, or fails under -H', async () => {
    const script = 'mkfifo p; echo hello >p & dsh cat p; dsh -H h2 test -p p';
    const { status, stdout, stderr } = await run(script);
    expect([status, stdout]).toEqual([125, 'hello\n']);
    expect(stderr).toMatch(/^dsh: h2: \S+ is a named pipe, .*\n$/);
  });

  function describeDirection(
    title: string,
    script: (scenario: Scenario) => string,
    all = scenarios,
  ): void {
    describe(title, () => {
      test.each(all)('$title', async (scenario) => {
        const before = `${scenario.before ?? ':'}; (${scenario.prime}) >/dev/null 2>&1`;
        const { stdout, stderr, status } = await run(`${before}\n${script(scenario)}`);
        expect({ stdout: stdout.trimEnd(), stderr, status }).toEqual({
          stdout: scenario.expected,
          stderr: '',
          status: 0,
        });
      });
    });
  }

  // Use -q, because waiting for many files may take long enough to print a notice.
  const runOn = (node: string, text: string): string =>
    `dsh -q -H ${node} --sh ${shellQuote(text)}`;

  describeDirection(
    'the caller sees what a remote command changed',
    ({ change, check }) => [runOn('h2', change), check].join(' && (') + ')',
  );
  describeDirection('a remote command sees what the caller changed', ({ prime, change, check }) => {
    const priming = `${runOn('h2', `${prime}; :`)} >/dev/null 2>&1`;
    return `${priming}; (${change}) && ${runOn('h2', check)}`;
  });
  describeDirection(
    'a remote command sees what a command on a third node changed',
    ({ prime, change, check }) => {
      const priming = `${runOn('h3', `${prime}; :`)} >/dev/null 2>&1`;
      return `${priming}; ${runOn('h2', change)} && ${runOn('h3', check)}`;
    },
    [...scenarios, ...largeScenarios],
  );
}
