/** Tests that `--sync` and handovers agree on what a project is, in a cluster that shares nothing. */
import * as fc from 'fast-check';
import { beforeAll, describe, expect, test } from 'vitest';
import { parseLabels } from '../../fixtures/labels.ts';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';

/** Each function runs a script, prints its output, and leaves its results in the project. */
const MODES = String.raw`synced() { dsh --sync -H kepler "$@"; }
  handed() {
    job=$(dsh -q --detach=kepler -H kepler "$@") && dshctl logs -f $job || return
    dshctl fetch $job >&2 && cp -r dsh-results/${'${job/:/-}'}/. . && rm -r .dsh
  }
  commit() { git add -A; git -c user.name=a -c user.email=a@example.org commit -qm a --allow-empty; }
`;
const BUILD = "--sh 'mkdir -p build; cp main.sh build/program; hostname'";

describe('a project', { tags: syncTags }, () => {
  const { run, getHosts } = useSyncHosts(['kepler', 'curie']);

  async function check(script: string, expected: Record<string, unknown>): Promise<string> {
    const { stdout, stderr } = await run(MODES + script);
    expect(parseLabels(stdout), stderr).toEqual(expected);
    return stderr;
  }

  beforeAll(async () => {
    await getHosts().addNodeJs();
    await run('dshctl up --submit-only kepler curie');
  });

  describe.for(['synced', 'handed'])('that is %s', (mode) => {
    test('resumes from an ignored checkpoint, which the other mode has included', () =>
      check(
        `mkdir results; echo 9000 >results/step; resume='cat results/step || echo 0'
        label undecided ${mode} --sh "$resume"; label status echo $?
        ${mode === 'synced' ? 'handed' : 'synced'} --include results true
        label included ${mode} --sh "$resume"`,
        { undecided: '', status: '125', included: '9000' },
      ));

    test("gets its own paths, and the node's software and proxy", () =>
      check(
        `mv $PWD "$PWD a"; ln -s "$PWD a" $PWD; touch file; mkdir "$PWD,old"
        export JAVA_HOME=~ https_proxy=http://127.0.0.1:7890 ftp_proxy=http://proxy:21
        label word ${mode} --sh "ls $PWD/file | wc -l"
        label others; ${mode} --sh "echo anna@backup:$PWD hdfs://$PWD $PWD,old" | sed "s,$PWD,P,g"
        label variables ${mode} --sh 'echo $JAVA_HOME $https_proxy $ftp_proxy'`,
        { word: '1', others: 'anna@backup:P hdfs://P P,old', variables: 'http://proxy:21' },
      ));
  });

  test('ends up as after local runs, in any mode and under any name', async () => {
    const files = fc.constantFrom('a', 'src/b', 'results/c', 'build/d', 'e.pt', 'src/f.pt');
    const steps = fc.record({
      edited: files,
      written: files,
      mode: fc.constantFrom('synced', 'handed'),
      isRenamed: fc.boolean(),
    });
    // The user wants all files but those in `build`, and answers only when dsh asks.
    const functions = String.raw`echo '*.pt' >>.gitignore; twin=$(mktemp -d); cp -r . $twin
      write() { mkdir -p $(dirname $1); echo $2 >>$1; }
      answer() {
        ! grep -q 'ignores:.*results/' ~/message || synced --include results true
        ! grep -q 'ignores:.*\.pt' ~/message || synced --include '*.pt' true
        ! grep -q 'ignores:.*build/' ~/message || dshctl uninclude build
      } >&2
      read='find . -type f ! -path "./.git/*" ! -path "./build/*" ! -path "./dsh-results/*" | sort | xargs cksum'
      step() {
        script="sum=\$($read | cksum); mkdir -p $(dirname $2); echo \$sum >>$2"
        (cd $twin; sh -c "$script"); $1 --sh "$script" 2>~/message; status=$?
        if [ $status = 125 ]; then answer; $1 --sh "$script" 2>~/message; status=$?; fi
        if [ $status = 122 ]; then answer; synced true; status=$?; fi
        [ $status = 0 ] && [ "$(sh -c "$read")" = "$(cd $twin; sh -c "$read")" ] && echo same || cat ~/message
      }`;
    const property = fc.property(fc.array(steps, { minLength: 5, maxLength: 5 }), (history) => {
      const lines = history.map(
        ({ edited, written, mode, isRenamed }, at) =>
          `${isRenamed ? 'mv $PWD $PWD-; cd $PWD-' : ':'}; write ${edited} ${at}
          (cd $twin; write ${edited} ${at}); step ${mode} ${written}`,
      );
      const script = [functions, 'label steps', ...lines].join('\n');
      return check(script, { steps: 'same same same same same' }).then(() => {});
    });
    await fc.assert(property, { numRuns: 4, endOnFailure: true });
  });

  test('stays on the node of its build, even if that is busy', async () => {
    const stderr = await check(
      `dshctl uninclude build >&2; for node in curie kepler; do dsh -q --sync -H $node ${BUILD} >&2; done
      echo 'echo v2' >main.sh; dsh --sync -H curie ${BUILD} >&2
      busy=$(for each in 1 2 3 4; do dsh -q --detach -H curie sleep 600; done)
      label command dsh --sync sh build/program; label job dshctl logs -f $(dsh --sync --detach hostname)
      dshctl kill $busy >&2
      for options in '-x curie' '--gpus 1' '--detach --array 1-2' '--detach --gpus 1'; do
        dsh --sync $options true; statuses+=" $?"
      done
      label refusals echo $statuses
      dshctl clean --force curie:. >&2; label afterClean dsh --sync hostname`,
      { command: 'v2', job: 'curie', refusals: '125 125 125 125', afterClean: 'kepler' },
    );
    expect(stderr.match(/only curie has .* -H NODE, .* -H A,B/g)).toHaveLength(4);
  });

  test('is checked when a detached job is submitted, whose results fail only dshctl wait', () =>
    check(
      `mkdir results; touch results/a; dsh --sync --detach true; label refusal echo $?; rm -r results
      first=$(dsh --sync --detach ${BUILD})
      second=$(dsh --sync --detach --after $first sh build/program)
      dshctl wait $first; label waitStatus echo $?; label dependent; dshctl logs -f $second | grep v1
      dshctl uninclude --ignored >&2; dshctl wait $first $second; label decidedStatus echo $?`,
      { refusal: '125', waitStatus: '122', dependent: 'v1', decidedStatus: '0' },
    ));

  test('runs no pending job of the project that it has replaced', () =>
    check(
      `gate=$(dsh -q --detach -H laptop --cpus 0 sleep 600)
      job=$(dsh --sync --detach -H kepler --after afterany:$gate touch result)
      path=$PWD; mv $path $path-old; git init -q $path; dshctl kill $gate >&2
      until dshctl jobs | grep -q 'no longer the project'; do sleep 0.1; done
      dshctl kill $job >&2; label files ls $path`,
      { files: '' },
    ));

  test('keeps its fetches and its workspace after a rename', () =>
    check(
      `job=$(dsh -q --detach=kepler --sh 'echo 1 >result'); dshctl wait $job; dshctl fetch $job >&2
      synced true; rm dsh-results/*/result; mv $PWD $PWD-new; cd $PWD-new; mkdir src; cd src
      dshctl fetch $job >&2; label results cat ../dsh-results/*/result
      dshctl clean $job kepler:. >&2; label cleanStatus echo $?`,
      { results: '1', cleanStatus: '0' },
    ));

  test('that is gone gets advice that works without it', async () => {
    const stderr = await check(
      `commit; git worktree add -q $PWD-tree; (cd $PWD-tree; synced -q true); git worktree remove $PWD-tree
      dshctl clean kepler:$PWD-tree; label status echo $?
      dshctl clean --force kepler:$PWD-tree >&2; label forcedStatus echo $?`,
      { status: '1', forcedStatus: '0' },
    );
    expect(stderr).toContain('-tree is gone');
    expect(stderr).not.toContain('dsh --sync');
  });

  test('of a monorepo fits the size limit after the advice is followed', () =>
    check(
      `mkdir data; head -c 3M /dev/zero >data/set; commit; export DSH_SNAPSHOT_LIMIT=2M
      label advice; synced true 2>&1 | grep -o 'dshctl uninclude'; dshctl uninclude data >&2
      label files synced find -type f -size +1; label snapshot handed find -type f -size +1`,
      { advice: 'dshctl uninclude', files: '', snapshot: '' },
    ));
});
