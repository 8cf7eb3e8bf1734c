/** Lists every kind of state that a user can have, with the commands that create it and use it. */
import type { Release } from '../../fixtures/releases/builds.ts';

/** One kind of state. Its scripts run on h1, in a repository of its own with `edited` and `deleted`. */
export interface StoredState {
  readonly name: string;
  /** The first release that has it, if the oldest does not. */
  readonly since?: Release;
  /** The last release that has it, if the latest does not. */
  readonly until?: Release;
  /** The script for the earlier release. It may save a job's ID with `remember COMMAND...`. */
  readonly create: string;
  /** The script for this checkout. It has that ID in `$job`. */
  readonly use: string;
  /** The words that `use` prints. */
  readonly expected: string;
}

/** A place where dsh keeps data, and the states that depend on it. */
export interface Store {
  readonly name: string;
  /** The script, on h1, that deletes it. */
  readonly removal: string;
  readonly states: readonly StoredState[];
}

const STATE = '~/.local/state/dsh';
const SYNC = 'dsh --sync -H h2';
const handOver = (script: string): string =>
  `remember dsh --detach=h2 --sh '${script}'; dshctl wait $job`;
/** Runs a script in the snapshot of `$job`, as if the job were still at work. */
const continueJob = (script: string): string =>
  `ssh h2 "cd ~/.local/share/dsh-snapshots/jobs/*/project/\${PWD##*/} && ${script}"`;

const jobs: Store = {
  name: 'the job store',
  removal: "kill $(find_own '/job-service[.]c?js$'); rm -r /var/tmp/dsh-$UID/jobs",
  states: [
    {
      name: 'finished-job',
      create: "remember dsh --detach --name old --sh 'echo logged; exit 3'; dshctl wait $job",
      use: 'dshctl logs $job; dshctl wait $job; echo $?',
      expected: 'logged 3',
    },
    {
      name: 'array',
      create: `remember dsh --detach --array 1-2 --sh 'echo $DSH_ARRAY_INDEX; [ -e go ]'; dshctl wait $job`,
      use: 'touch go; dshctl rerun --failed $job >&2; dshctl wait $job && dshctl logs ${job}_2 | grep -x 2',
      expected: '2 2',
    },
    {
      name: 'running-and-pending-jobs',
      create: `first=$(dsh --detach -H h1 --sh 'touch begun; until [ -e go ]; do sleep 0.1; done; echo first >order')
        remember dsh --detach -H h1 --after $first --sh 'echo second >>order'; wait_for test -e begun`,
      use: 'touch go; dshctl wait $job && cat order',
      expected: 'first second',
    },
    {
      name: 'batch-job',
      create: "remember $slurm/sbatch --parsable --wrap 'exit 4'; dshctl wait $job",
      use: '$slurm/sacct -n -P -X -o State,ExitCode -j $job',
      expected: 'FAILED|4:0',
    },
  ],
};

const workspaces: Store = {
  name: 'the records of workspaces',
  removal: `rm -r ${STATE}/workspaces`,
  states: [
    {
      name: 'local-edit',
      create: `${SYNC} true; echo new >edited`,
      use: `${SYNC} cat edited; echo $?`,
      expected: 'new 0',
    },
    {
      name: 'local-deletion',
      create: `${SYNC} true; rm deleted`,
      use: `${SYNC} ls; ls`,
      expected: 'edited edited',
    },
    {
      name: 'unfetched-changes',
      create: `${SYNC} --sh 'echo 1 >temporary'; ${SYNC} --sh 'echo 2 >edited; rm temporary; touch ~/done; exec sleep 600' &
        wait_for ssh h2 rm done; kill -KILL $!; wait_for ssh h2 '! pgrep -x sleep -u anna'`,
      use: `${SYNC} true; echo $? $(cat edited) *`,
      expected: '0 2 deleted edited',
    },
    {
      name: 'reported-conflict',
      create: `${SYNC} --sh 'echo remote >edited; touch ~/begun; until [ -e ~/go ]; do sleep 0.1; done' &
        wait_for ssh h2 rm begun; echo local >edited; ssh h2 touch go; wait $!; ssh h2 rm go`,
      use: `${SYNC} cat edited; echo $?; cat ${STATE}/conflicts/\${PWD##*/}-*/edited`,
      expected: 'local 0 remote',
    },
    {
      name: 'ignored-but-tracked-file',
      create: `git add deleted; echo deleted >.gitignore; ${SYNC} true; ${SYNC} true; git rm -qf deleted`,
      use: `${SYNC} ls`,
      expected: 'edited',
    },
    {
      name: 'trash-after-a-command',
      create: `${SYNC} --sh 'mkdir out; echo first-copy >out/result'; ${SYNC} rm -r out`,
      use: `${SYNC} true; cat ${STATE}/trash/\${PWD##*/}-*/out/result`,
      expected: 'first-copy',
    },
    {
      name: 'trash-after-clean',
      create: `${SYNC} --sh 'echo second-copy >result'; ${SYNC} rm result`,
      use: `dshctl clean h2:. | cut -d' ' -f1; cat ${STATE}/trash/\${PWD##*/}-*/result`,
      expected: 'deleted kept second-copy',
    },
  ],
};

const projects: Store = {
  name: 'the records of projects',
  removal: `rm -r ${STATE}/projects`,
  states: [
    {
      name: 'included-path',
      since: '64a3feec',
      create: `echo data >.gitignore; echo 1 >data; ${SYNC} --include data true; echo 2 >data`,
      use: `${SYNC} cat data`,
      expected: '2',
    },
    {
      name: 'included-path-that-was-deleted',
      since: '64a3feec',
      create: `echo data >.gitignore; echo 1 >data; ${SYNC} --include data true; rm data; ${SYNC} true`,
      use: `${SYNC} cat data && echo succeeded`,
      expected: '1 succeeded',
    },
  ],
};

const conflicts: Store = {
  name: 'the conflicts',
  removal: `rm -r ${STATE}/conflicts`,
  states: [
    {
      name: 'conflict-to-accept',
      since: '64a3feec',
      create: workspaces.states.find(({ name }) => name === 'reported-conflict')!.create,
      use: `dshctl accept ${STATE}/conflicts/\${PWD##*/}-* >&2; cat edited`,
      expected: 'remote',
    },
  ],
};

const handovers: Store = {
  name: 'the records of handovers',
  removal: `rm -r ${STATE}/handovers`,
  states: [
    {
      name: 'fetched-job',
      create: `mkdir src; touch src/main; ${handOver('echo 2 >src/result')}; dshctl fetch $job`,
      use: "dshctl clean $job | cut -d' ' -f1",
      expected: 'deleted',
    },
    {
      name: 'fetched-edit',
      create: `${handOver('echo 3 >edited')}; dshctl fetch $job`,
      use: "dshctl clean $job | cut -d' ' -f1",
      expected: 'deleted',
    },
    {
      name: 'second-fetch',
      create: `${handOver('echo 1 >first')}; dshctl fetch $job; stat -c %i $(find . -name first) >../inode`,
      use: `${continueJob('echo 2 >second')}; cd $(dshctl fetch $job | cut -d' ' -f1); cat first second
        stat -c %i first | cmp - ~/inode && find ~/second-fetch -name first | wc -l`,
      expected: '1 2 1',
    },
    {
      name: 'second-fetch-of-an-edit',
      until: '0b923713',
      create: `${handOver('echo 1 >edited')}; dshctl fetch $job`,
      use: `${continueJob('echo 2 >edited')}; dshctl fetch $job >&2; cat edited dsh-results/*/edited`,
      expected: '1 2',
    },
    {
      name: 'fetched-into',
      create: `${handOver('echo 1 >first')}; dshctl fetch --into ../runs $job`,
      use: `${continueJob('echo 2 >first')}; dshctl fetch $job >&2; cat ../runs/h2-*/first; ls`,
      expected: '2 deleted edited',
    },
    {
      name: 'result-of-two-jobs',
      until: '0b923713',
      create: `${handOver('echo same >metrics')}; other=$job; ${handOver('echo same >metrics')}
        dshctl fetch $job; dshctl fetch $other; dshctl clean $other`,
      use: `${continueJob('echo 2 >metrics')}; dshctl fetch $job >&2; cat metrics dsh-results/*/metrics`,
      expected: 'same 2',
    },
    {
      name: 'edit-fetched-into-a-checkout',
      until: '0b923713',
      create: `${handOver('echo 1 >edited')}; cp -r . ../checkout; dshctl fetch --into ../checkout $job`,
      use: `${continueJob('echo old >edited')}; dshctl fetch $job >&2; cat ../checkout/edited`,
      expected: '1',
    },
    {
      name: 'removed-result',
      create: `${handOver('echo only-copy >first')}; dshctl fetch $job; ${continueJob('rm first')}; dshctl fetch $job`,
      use: `dshctl clean $job | cut -d' ' -f1; cat ${STATE}/handovers/$job/removed/first`,
      expected: 'deleted kept only-copy',
    },
    {
      name: 'commit-of-a-job',
      create: `git add .; git commit -qm Start; ${handOver('git commit -q --allow-empty -m Result')}`,
      use: "dshctl clean $job 2>&1 | grep -o 'has made commits'",
      expected: 'has made commits',
    },
  ],
};

const snapshots: Store = {
  name: 'the snapshots',
  removal: 'ssh h2 rm -rf .local/share/dsh-snapshots',
  states: [
    {
      name: 'unfetched-job',
      create: handOver('echo logged; echo 1 >result'),
      // A submission collects the node's garbage.
      use: 'dshctl wait $(dsh --detach=h2 true); dshctl logs $job; dshctl fetch $job >&2; cat dsh-results/*/result',
      expected: 'logged 1',
    },
  ],
};

const storage: Store = {
  name: 'the storage of --node-dir',
  removal: 'ssh h2 rm -r .local/share/dsh-storage',
  states: [
    {
      name: 'node-directory',
      create: "dsh -H h2 --node-dir build --sh 'echo built >build/program'",
      use: 'dsh -H h2 --node-dir build cat build/program',
      expected: 'built',
    },
  ],
};

const hosts: Store = {
  name: 'the records of used hosts',
  removal: `rm -r ${STATE}/hosts`,
  states: [
    {
      name: 'host-outside-the-cluster',
      create: 'dsh --sync -H h3 true',
      use: "dshctl clean h3:. | cut -d' ' -f1",
      expected: 'deleted',
    },
  ],
};

const cluster: Store = {
  name: 'the cluster',
  removal: 'rm -r ~/.config/dsh',
  states: [
    {
      name: 'cluster',
      create: "echo '# mine' >>~/.config/dsh/cluster; cp ~/.config/dsh/key ..",
      use: 'cmp ~/key ~/.config/dsh/key && tail -n 1 ~/.config/dsh/cluster; dsh -x h1 hostname',
      expected: '# mine h2',
    },
  ],
};

/** All stores. */
export const stores: readonly Store[] = [
  cluster,
  hosts,
  storage,
  workspaces,
  projects,
  conflicts,
  snapshots,
  handovers,
  jobs,
];
