/** Follows the chapter on tools beside a job with the real conda, Jupyter and TensorBoard, on hosts that share nothing. */
import { beforeAll, describe, expect, test } from 'vitest';
import { cloneCondaEnvironment } from '../../../tools/provision/conda-environments.mjs';
import { readDocSection } from '../../fixtures/doc-section.ts';
import { type GuideReader, openGuideReader } from '../../fixtures/guide-reader.ts';
import { installIdleGpus } from '../../fixtures/scripted-gpus.ts';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';

const PAGE = 'docs/job-tools.md';
const CONDA = '/home/anna/miniforge3';

/** Saves the body of one request to `~/webhook`. */
const WEBHOOK = `import http.server, pathlib
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers['Content-Length']))
        (pathlib.Path.home() / 'webhook').write_bytes(body)
        self.send_response(204)
        self.end_headers()
http.server.HTTPServer(('', 8000), Handler).handle_request()`;

/** Logs one value for TensorBoard, and keeps running as a training job would. */
const TRAIN = `import time
from tensorboard.summary import Writer
writer = Writer('logs')
writer.add_scalar('loss', 0.25, 1)
writer.flush()
print('logged', flush=True)
time.sleep(600)`;

const patience = { timeout: 120_000, interval: 500 };

describe('the tools beside a job', {
  tags: [...syncTags, 'fuse', 'tmux', 'conda:recipes', 'conda:research'],
  timeout: 900_000,
}, () => {
  const { sudo, getHosts } = useSyncHosts(['kepler']);

  beforeAll(async () => {
    await getHosts().addNodeJs();
    await installIdleGpus(getHosts(), { kepler: 1 });
    await installEnvironment('recipes', 'laptop', CONDA);
    await installEnvironment('research', 'laptop', '/home/anna/.conda/envs/ml');
    await sudo('laptop', 'chown -R anna: ~anna');
    await installEnvironment('recipes', 'pod', '/opt/conda');
    await installEnvironment('research', 'pod', '/opt/conda/envs/ml');
    await sudo('pod', "echo 'PATH=/opt/conda/bin:$PATH' >>.bashrc");
    await addProviderAddress();
  }, 900_000);

  test('show what their commands print', async () => {
    const { type, follow } = await openProject('pi');
    await sudo(
      'laptop',
      `cat >/srv/webhook.py <<'END'\n${WEBHOOK}\nEND
      echo 'echo "$1" >~/notification' >/usr/bin/notify-send; chmod +x /usr/bin/notify-send`,
    );
    await type(
      "echo 'import sys; print(sys.prefix)' >where.py; (python3 /srv/webhook.py &>/dev/null &)",
    );
    await type(`WEBHOOK_URL=http://${getHosts().lab.host('laptop').address}:8000`);

    await follow(PAGE, {
      before: {
        'dsh -q --detach --name long': () => type('dshctl wait --all'),
        'dsh conda run': () => follow('docs/hosts.md', { from: "Use a provider's ssh port" }),
      },
      // The process IDs.
      varying: [/\d+(?= +long$)|^\d+(?= python3)/g],
    });
    await type('dshctl kill long away');
    expect(await type('cat ~/notification')).toBe('Job 1 has ended with status 0');
    expect(await type('cat ~/webhook')).toBe('Job 1 has ended');
  });

  test.for([
    ['the mount', 0, '.'],
    ['--sync', 1, '.'],
    ['a handover', 2, 'dsh-results/*'],
  ] as const)('Jupyter saves a notebook with %s', async ([, index, directory]) => {
    const reader = await openProject(`jupyter${index}`);
    const { type } = reader;
    await startServer(reader, readDocSection(PAGE, 'Use Jupyter').blocks[index]!);
    const readToken = () => type("grep -oPm1 '(?<=:8888/lab\\?token=)\\w+' ~/server.log || true");
    await expect.poll(readToken, patience).not.toBe('');

    const url = `http://localhost:8888/api/contents?token=${await readToken()}`;
    await type(`curl -sSf -d '{"type": "notebook"}' '${url}'`);
    if (index === 2) await type('dshctl fetch lab && dshctl kill lab');
    await stopServer(reader);
    expect(await type(`grep -c '"cells"' ${directory}/Untitled.ipynb`)).toBe('1');
  });

  test.for([
    ['the mount', 0, '--detach', '.'],
    ['--sync', 1, '--detach --sync -H pod', '.'],
    ['a handover', 2, '--detach=kepler', String.raw`kepler-\d+/logs`],
  ] as const)('TensorBoard shows a running job with %s', async ([, index, options, run]) => {
    const reader = await openProject(`tensorboard${index}`);
    const { type } = reader;
    await sudo('laptop', `cat >~anna/tensorboard${index}/train.py <<'END'\n${TRAIN}\nEND`);
    const job = await type(`dsh -q ${options} python3 train.py`);
    await expect.poll(() => type(`dshctl logs ${job} || true`), patience).toContain('logged');

    const block = readDocSection(PAGE, 'Watch a run in TensorBoard').blocks[index]!;
    await startServer(reader, block.replace('kepler:1', job));
    const readTags = () => type('curl -s localhost:6006/data/plugin/scalars/tags || true');
    await expect.poll(readTags, patience).toMatch(new RegExp(`^\\{"${run}": \\{"loss"`));
    await stopServer(reader);
    await type(`dshctl kill ${job}`);
  });

  async function installEnvironment(name: string, host: string, prefix: string): Promise<void> {
    const copy = `${getHosts().shared}/env`;
    cloneCondaEnvironment(name, copy, prefix);
    await sudo(host, `mkdir -p $(dirname ${prefix}); mv ${copy} ${prefix}`);
  }

  /** Makes the container reachable as `gpu.example.com`, on a port that only the manual names. */
  async function addProviderAddress(): Promise<void> {
    const { address, directory } = getHosts().lab.host('pod');
    await sudo('pod', `/usr/sbin/sshd -f ${directory}/sshd_config -p 22022`);
    await sudo(
      'laptop',
      `echo ${address} gpu.example.com >>/etc/hosts
      ssh-keyscan -p 22022 gpu.example.com >>~anna/.ssh/known_hosts`,
    );
  }

  /** Opens a terminal in a new copy of the example project, with conda's base environment active. */
  async function openProject(name: string): Promise<GuideReader> {
    const reader = await openGuideReader(getHosts(), 'laptop');
    await reader.type(`cp -r examples/pi ~/${name}; cd ~/${name}; git init -q`);
    await reader.type(`export CONDA_CHANGEPS1=false; . ${CONDA}/bin/activate`);
    await reader.type('dshctl up --submit-only kepler');
    return reader;
  }

  /** Types the lines of an example. The last one keeps running, so it goes to the background. */
  async function startServer({ type }: GuideReader, block: string): Promise<void> {
    const lines = block.trim().split('\n');
    for (const line of lines.slice(0, -1)) await type(line);
    await type(`${lines.at(-1)} </dev/null &>~/server.log &`);
  }

  /** Ends what `startServer` has started, including a forwarding of ports. */
  async function stopServer({ type }: GuideReader): Promise<void> {
    await type("kill $! 2>/dev/null; wait; pkill -f '^ssh -fNL' || true");
  }
});
