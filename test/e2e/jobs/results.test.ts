/** Tests where the work of handed-over jobs goes: to later jobs, to git, and not back to a node. */
import { describe, expect, test } from 'vitest';
import { PROJECT, STORE } from '../../fixtures/handover-scripts.ts';
import { useLaptop } from '../../fixtures/laptop.ts';
import { parseLabels } from '../../fixtures/labels.ts';

const GIT = 'git -c user.name=a -c user.email=a@example.org';
const VENV = `python3 -m venv --without-pip .venv; echo .venv >.gitignore; . .venv/bin/activate
  site=$(echo .venv/lib/*/site-packages); echo 'print(1)' >$site/own.py`;
/** Writes its result only once the test has submitted the next job. */
const TRAIN =
  "start 'until rm ~/next; do sleep 0.1; done; echo new >weights' --name train; first=$job";

describe('the results of a handed-over job', {
  tags: ['namespaces', 'iproute2', 'openssh-server', 'debian-root'],
}, () => {
  const { run, check } = useLaptop(['h1', 'h2']);

  describe('are seen by a job with --after', () => {
    test.for(['$first', 'afterany:$first', 'singleton'])('%s', async (after) => {
      const { stdout, stderr } = await run(`set -e; ${PROJECT} echo old >weights; ${TRAIN}
        job=$(dsh --detach=h2 --name train --after ${after} cat weights); ssh h2 touch next; dshctl logs -f $job`);
      expect(stdout, stderr).toBe('new\n');
      expect(stderr).toMatch(/runs in the snapshot of h2:\d+, .*can overwrite/);
    });

    test('after a sweep, and a fetch, in the same environment', async () => {
      const script = `${VENV}; finish 'echo $DSH_ARRAY_INDEX >model$DSH_ARRAY_INDEX' --array 1-3; first=$job
        dshctl fetch $job >&2; finish 'cat model? >models' --after \${first}_2; second=$job
        finish 'python -c "import own" >>models' --after $first,$second
        label fetchLines; dshctl fetch $job $second | wc -l; label directories; ls dsh-results | wc -l
        label models; cat dsh-results/\${first/:/-}/models | xargs; label cleanNotices
        dshctl clean $first $job | grep -c "^deleted the snapshot of $first, $second, $job$"
        label records; ls ~/.local/state/dsh/handovers | grep -cx -e $first -e $job || :`;
      expect(parseLabels(await check(PROJECT + script))).toEqual({
        fetchLines: '1',
        directories: '1',
        models: '1 2 3 1',
        cleanNotices: '1',
        records: '0',
      });
    });

    test.for([
      ['lacks', ''],
      ['ignores', 'cp /bin/false app'],
    ] as const)('which runs a program that the project %s', async ([, setup]) => {
      const script = `echo app >.gitignore; dshctl uninclude app >&2; ${setup}
        finish 'cp /bin/echo app'; dshctl logs -f $(dsh --detach=h2 --after $job ./app built)`;
      expect(await check(PROJECT + script)).toBe('built');
    });

    test('whose snapshot stays until the whole chain can be cleaned', async () => {
      const { stdout, stderr } =
        await run(`${PROJECT} finish 'touch model'; first=$job; dshctl fetch $job >&2
        start 'until rm ~/next; do sleep 0.1; done; touch score' --after $first; dshctl clean $first; label runningStatus echo $?
        ssh h2 touch next; dshctl wait $job; dshctl clean $first; label unfetchedStatus echo $?
        dshctl clean --force $job; label oneJobStatus echo $?
        dshctl clean --force $first $job >&2; label chainStatus echo $?`);
      expect(parseLabels(stdout), stderr).toEqual({
        runningStatus: '1',
        unfetchedStatus: '1',
        oneJobStatus: '1',
        chainStatus: '0',
      });
      expect(stderr).toMatch(
        /one of the jobs .* has not finished;.*\n.*such as score.*--force h2:\d+ h2:\d+\n/,
      );
    });

    test.for([
      ['an edit', 'echo b >a', /a has changed since/],
      ['a new file', 'touch b', /b has been added since/],
      ['a deletion', 'rm a', /a has been removed since/],
      ['an edit of an included file', 'echo b >data', /data has changed since/],
      [
        'a new --include',
        'echo b >>.git/info/exclude; touch b; options=--include=b',
        /b has been added since/,
      ],
      ['a new package', 'touch $site/other.py', /environment .*\.venv has been changed/],
      ['a mistyped ID', 'first=h2:999', /no such job 999; /],
      ['another project', 'cd $(mktemp -d); deactivate', /snapshot of another project/],
      ['another snapshot', 'start true; first=$first,$job', /have separate snapshots/],
      ["another machine's job", 'rm -r ~/.local/state/dsh/handovers/$job', /from another machine/],
      ['an error on the node', 'options=--array=x', /--array/],
    ] as const)('which is refused after %s', async ([, change, message]) => {
      const { stdout, stderr } =
        await run(`${PROJECT + VENV}; echo data >>.gitignore; echo a | tee a >data
        finish 'touch model' --include data; first=$job; name=\${PWD##*/}; ${change}
        dsh -q --detach=h2 $options --after $first true; label status echo $?
        label keptModels; ssh h2 ls "${STORE}/jobs/*/project/$name/model" | wc -l`);
      expect(parseLabels(stdout), stderr).toEqual({ status: '125', keptModels: '1' });
      expect(stderr).toMatch(message);
    });

    test('but a job without a snapshot only orders', async () => {
      const { stdout, stderr } =
        await run(`set -e; ${PROJECT} finish true; dshctl clean $job >&2; echo a >a
        plain=$(ssh h2 '/var/tmp/dsh-$UID/bin/dsh -q --detach -H h2 true')
        dshctl logs -f $(dsh --detach=h2 --after $job,h2:$plain cat a)`);
      expect(stdout, stderr).toBe('a\n');
      expect(stderr).toContain('--after names no job with a snapshot');
    });
  });

  describe('may be commits, and a fetch prints a command that gets them', () => {
    test.for([
      ['on the branch', `${GIT} commit -qm best --allow-empty`],
      [
        'on another branch',
        `git checkout -qb run; ${GIT} commit -qm best --allow-empty; git checkout -q -`,
      ],
      ['on no branch', `${GIT} commit-tree -p HEAD -m best HEAD^{tree}`],
    ] as const)('%s', async ([, script]) => {
      const { stdout, stderr } =
        await run(`${PROJECT} for n in 1 2; do ${GIT} commit -qm $n --allow-empty; done
        finish '${script}'; dshctl fetch $job >&2 2>~/advice; label fetchStatus echo $?; dshctl clean $job; label cleanStatus echo $?
        eval "$(grep -oP '(?<=run: ).*' ~/advice)"; label commits git log --format=%s $(git branch --list 'dsh/*'); label gitStatus git status -s
        label laterStatuses
        for command in fetch clean 'clean --force'; do dshctl $command $job >&2; echo $command $?; done`);
      expect(parseLabels(stdout), stderr).toEqual({
        fetchStatus: '1',
        cleanStatus: '1',
        commits: 'best\n2\n1',
        gitStatus: '',
        laterStatuses: 'fetch 0\nclean 1\nclean --force 0',
      });
    });

    test('also if the submitted commit is gone', async () => {
      const script = `${GIT} commit -qm 1 --allow-empty; finish '${GIT} commit -qm best --allow-empty'; rm -rf .git; git init -q
        dshctl fetch $job >&2 2>~/advice || eval "$(grep -oP '(?<=run: ).*' ~/advice)"; git log --all --format=%s`;
      expect(await check(PROJECT + script)).toBe('best\n1');
    });

    test('but reading or staging makes none', async () => {
      await check(`${PROJECT} ${GIT} commit -qm a --allow-empty
        finish 'git status; git log; echo a >a; git add a; git gc'; dshctl fetch $job; dshctl clean $job`);
    });
  });

  test.for([
    ['with git', ''],
    ['without git', 'rm -r .git'],
  ] as const)('are not sent from a project %s, unless they are included', async ([, setup]) => {
    const script = `${setup}
      for into in '' --into=runs; do finish 'echo a >model'; dshctl fetch $into $job >&2; done
      list='find -name .git -prune -o -print'; model=$(echo dsh-results/*/model)
      label snapshotFiles dshctl logs -f $(dsh --detach=h2 $list); label workspaceFiles dsh --sync -H h2 $list
      label includedInSnapshot dshctl logs -f $(dsh --detach=h2 --include $model cat $model)
      label includedInWorkspace dsh --sync -H h2 --include $model cat $model
      dshctl uninclude $model >&2; dsh --sync -H h2 --sh "echo b >$model; touch dsh-results/new"
      label local cat $model; label localEntries; ls dsh-results | wc -l`;
    expect(parseLabels(await check(PROJECT + script))).toEqual({
      snapshotFiles: '.',
      workspaceFiles: '.',
      includedInSnapshot: 'a',
      includedInWorkspace: 'a',
      local: 'a',
      localEntries: '1',
    });
  });
});
