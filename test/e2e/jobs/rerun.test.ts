/** Tests how a handed-over job is fixed and continued, and what its results directory says. */
import { describe, expect, test } from 'vitest';
import { PROJECT, STORE } from '../../fixtures/handover-scripts.ts';
import { parseLabels } from '../../fixtures/labels.ts';
import { useLaptop } from '../../fixtures/laptop.ts';

/** A sweep whose second task fails, and the report that waits for it. `field PATH` reads `job.json`. */
const SWEEP = `${PROJECT} echo 'echo v1 | tee out$1; [ $1 != 2 ]' >task.sh; touch unused
  start 'sh task.sh $DSH_ARRAY_INDEX' --array 1-2; sweep=$job
  report=$(dsh -q --detach=h2 --after $sweep --sh 'cat out* >report'); dshctl wait $report 2>/dev/null
  fix() { echo 'echo v2 | tee out$1' >task.sh; }
  field() { node -p "require('./$R/.dsh/job.json').$1"; }
`;

describe('a handed-over job', {
  tags: ['namespaces', 'iproute2', 'openssh-server', 'debian-root'],
}, () => {
  const { run, getHosts } = useLaptop(['h1', 'h2']);

  async function check(script: string, expected: Record<string, unknown>): Promise<string> {
    const { stdout, stderr } = await run(script);
    expect(parseLabels(stdout), stderr).toEqual(expected);
    return stderr;
  }

  test('never runs old code unasked', async () => {
    const stderr = await check(
      `${SWEEP} fix; dshctl rerun --failed $sweep; label rerunStatus echo $?
      dshctl rerun $report; label reportStatus echo $?
      dsh -q --detach=h2 --after afterany:$sweep true 2>../advice; label chainStatus echo $?
      dshctl rerun --frozen --failed $sweep >&2; label frozen dshctl logs -f $sweep'_2'
      eval "$(grep -o 'dshctl rerun .*' ../advice)" >&2; dshctl wait $report
      label chained dshctl logs -f $(dsh -q --detach=h2 --after $sweep cat out2)`,
      { rerunStatus: '1', reportStatus: '1', chainStatus: '125', frozen: 'v1\nv1', chained: 'v2' },
    );
    expect(stderr).toMatch(
      /you have changed task\.sh .*--failed --update h2:.*--failed --frozen h2:/,
    );
  });

  test('does not run a mixture after an interrupted update', async () => {
    const stderr = await check(
      String.raw`${PROJECT} echo v1 >a; echo v1 >z; start 'cat a z'; dshctl wait $job; echo v2 | tee a z >new
      mkdir ../bin; printf '#!/bin/sh\n/usr/bin/rsync "$@"; kill -9 $PPID' >../bin/rsync; chmod +x ../bin/rsync
      PATH=$PWD/../bin:$PATH dshctl rerun --update $job; rm -r new ../bin; echo v1 >a; echo v1 >z
      dshctl rerun $job; label plainStatus echo $?; dshctl rerun --frozen $job; label frozenStatus echo $?
      dshctl rerun --update $job >&2; dshctl wait $job; label log dshctl logs -n2 $job
      label files on_node 'ls new 2>&-'`,
      { plainStatus: '1', frozenStatus: '1', log: 'v1\nv1', files: '' },
    );
    expect(stderr).toContain('an update of its files was interrupted');
  });

  test('waits for the job before it, even if it is named first', () =>
    check(
      `${PROJECT} echo v1 >in; start 'sleep 1; cp in model' --name first
      dshctl wait $(dsh -q --detach=h2 --name second --after $job cp model final); echo v2 >in
      dshctl rerun --update h2:second h2:first >&2; dshctl wait second; dshctl fetch second >&2; label final cat $R/final`,
      { final: 'v2' },
    ));

  test('keeps its log until it is cleaned a second time', () =>
    check(
      `${PROJECT} start 'echo printed'; dshctl wait $job; dshctl clean $job >&2; label kept dshctl logs $job
      list() { dshctl clean --dry-run | awk "\\$2 == \\"$job\\" { print \\$1 }"; }
      label listed list; dshctl clean $job >&2; label after list; dshctl clean $job; label againStatus echo $?`,
      { kept: 'printed', listed: 'log', after: '', againStatus: '1' },
    ));

  test('is listed, fetched and cleaned by a script', () =>
    check(
      `${PROJECT} start 'echo 1 >out'; dshctl wait $job; log=$(dsh -q --detach -H h1 echo 1); dshctl wait $log
      api() { node -e "const dsh = require(process.env.HOME + '/.local/lib/dsh/dist/index.cjs')
        const show = (items) => items.filter(({ name }) => ['$job', '$log'].includes(name))
          .map((each) => [each.kind, each.bytes > 0, each.isSafe, each.isDeleted]).join(' ')
        $1.then(console.log, (error) => console.log(error.name))"; }
      label listed api 'dsh.clean(undefined, { dryRun: true }).then(show)'
      label refused api "dsh.clean('$job')"; label nothing api 'dsh.clean([]).then(show)'
      label fetched api "dsh.fetchResults('$job').then(([each]) => each.state + ' ' + fs.readdirSync(each.directory).includes('out'))"
      label recent api "dsh.clean(['$job', '$log'], { olderThan: '30d' }).then(show)"
      label old api "dsh.clean(['$job', '$log'], { olderThan: '0s' }).then(show)"
      dshctl clean --older-than 30 2>/dev/null; label unitStatus echo $?`,
      {
        listed: 'snapshot,true,false,false log,true,true,false',
        refused: 'DshError',
        nothing: '',
        fetched: 'succeeded true',
        recent: '',
        old: 'log,true,true,true snapshot,true,true,true',
        unitStatus: '2',
      },
    ));

  test('keeps the results, and says which code has made each, after an update', () =>
    check(
      `${SWEEP} label failed dshctl fetch $sweep; label arrayState
      dshctl jobs --json $sweep | node -p 'JSON.parse(fs.readFileSync(0)).job.state'
      fix; rm unused; mkdir lib; touch lib/new; git add .; git -c user.name=a -c user.email=a@example.org commit -qm a
      dshctl rerun --failed --update $sweep >&2; dshctl wait $report; label fetched dshctl fetch $sweep
      label files ls $R; label report cat $R/report; label log cat $R/.dsh/logs/*_2.log
      label revisions field 'tasks.map((each) => each.revision).join()'
      label hasCommit field "tasks.map((each) => each.commit === '$(git rev-parse HEAD)').join()"
      label onNode on_node 'git status -s; ls lib unused 2>&-'; dshctl clean $sweep >&2; label cleanStatus echo $?`,
      {
        failed: expect.stringMatching(/\(2 files, 6B, failed\)$/),
        arrayState: 'failed',
        fetched: expect.stringMatching(/\(3 files, 12B\)$/),
        files: 'out1\nout2\nreport',
        report: 'v1\nv2',
        log: 'v1\nv2',
        revisions: '0,1,1',
        hasCommit: 'false,true,true',
        onNode: '?? out1\n?? out2\n?? report\nlib:\nnew',
        cleanStatus: '0',
      },
    ));

  test('is not updated while it runs, or if an edit would replace a result', async () => {
    const stderr = await check(
      `${PROJECT} touch a; start 'echo theirs >out; echo; sleep 600'; await_line ^
      label unfinished dshctl fetch $job
      echo 1 >a; dshctl rerun --update $job; label runningStatus echo $?; dshctl kill $job >&2; dshctl wait $job
      echo mine >out; dshctl rerun --update $job; label conflictStatus echo $?; label onNode on_node 'cat a out'`,
      {
        unfinished: expect.stringMatching(/, unfinished\)$/),
        runningStatus: '1',
        conflictStatus: '1',
        onNode: 'theirs',
      },
    );
    expect(stderr).toMatch(/has not finished[^]*your version of out would replace a result/);
  });

  test('gets its changed environment with an update', async () => {
    const stderr = await check(
      `${PROJECT} python3 -m venv --without-pip .venv; echo .venv >.gitignore; . .venv/bin/activate
      finish 'python -c "import package"; .venv/bin/python -c "import package; print(package.VALUE)"'
      echo 'VALUE = 7' >$(echo .venv/lib/*/site-packages)/package.py
      dshctl rerun --update $job >&2; dshctl wait $job; label status echo $?; label value dshctl logs -n1 $job
      label errors; dshctl logs $job | grep -c Traceback; dshctl clean $job >&2
      label environments ssh h2 ls ${STORE}/environments`,
      { status: '0', value: '7', errors: '2', environments: '' },
    );
    expect(stderr).toContain('deleted the snapshot');
  });

  test('is not complete without a link that it has made, except in a virtualenv', () =>
    check(
      `${PROJECT} start 'python3 -m venv --without-pip venv'; dshctl wait $job
      dshctl fetch $job >&2; label venvStatus echo $?; dshctl clean $job >&2
      start 'ln -s /etc/hostname model'; dshctl wait $job; dshctl fetch $job >&2; label fetchStatus echo $?
      dshctl clean $job; label cleanStatus echo $?; dshctl clean --force $job >&2
      dsh --sync -H h2 ln -s /etc/hostname model; label syncStatus echo $?`,
      { venvStatus: '0', fetchStatus: '1', cleanStatus: '1', syncStatus: '122' },
    ));

  test("is not complete until the project has the job's tag", () =>
    check(
      `${PROJECT} git -c user.name=a -c user.email=a@example.org commit -q --allow-empty -m a; git tag v1
      finish 'git tag best'; dshctl clean $job 2>../advice; label status echo $?
      eval "$(grep -oP '(?<=run: )git [^;]*' ../advice)"; dshctl fetch $job >&2; label nextStatus echo $?
      label tags git tag --list 'dsh/*'`,
      { status: '1', nextStatus: '0', tags: expect.stringMatching(/^dsh\/h2-\d+\/best/) },
    ));

  test('is found by every form of its name, which must not be an ID', () =>
    check(
      `${PROJECT} finish 'touch a' --name lr:0.1; dshctl fetch --json lr:0.1 >json
      label state node -p 'JSON.parse(fs.readFileSync("json")).jobs[0].state'
      dshctl clean lr:0.1 >&2; label cleanStatus echo $?
      finish true --name train; dshctl clean h2:train >&2; label qualifiedStatus echo $?
      dsh --detach --name 7 true; label numericStatus echo $?`,
      { state: 'succeeded', cleanStatus: '0', qualifiedStatus: '0', numericStatus: '125' },
    ));

  test('has a log after its node is gone', async () => {
    const { stdout } = await run(
      `${PROJECT} finish 'seq 3'; dshctl fetch $job >&2; echo $PWD $job`,
    );
    const [project, job] = stdout.trim().split(' ');
    await getHosts().run('h2', 'pkill sshd; pkill -KILL -u anna');
    const stderr = await check(
      `cd ${project}; label log dshctl logs -n 2 ${job}; label status echo $?`,
      {
        log: '2\n3',
        status: '0',
      },
    );
    expect(stderr).toContain('showing the copy that was fetched');
  });
});
