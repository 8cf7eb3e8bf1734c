/** Tests the checks and ssh diagnostics of `dshctl doctor` with fake probe results. */
import { readFileSync } from 'node:fs';
import { describe, expect, it, test } from 'vitest';
import { checks, type ExaminedNode, findProblems } from '../../../../src/dshctl/doctor/checks.ts';
import { formatFindings } from '../../../../src/dshctl/doctor/diagnose.ts';
import type { NodeFacts } from '../../../../src/dshctl/doctor/facts.ts';
import { diagnoseSshFailure } from '../../../../src/dshctl/doctor/ssh-failure.ts';
import { fakeNodeStatus } from '../../../fixtures/fake-reports.ts';

it('docs/troubleshooting.md lists all checks in order', () => {
  const page = readFileSync(
    new URL('../../../../docs/troubleshooting.md', import.meta.url),
    'utf8',
  );
  const section = page.split(/^## /m).find((each) => each.startsWith("The doctor's checks"))!;
  const rows = [...section.matchAll(/^\| `(\S+)` +\| (.+?) +\|$/gm)];
  expect(rows.map(([, name, title]) => [name, title])).toEqual(Object.entries(checks));
});

const names = ['h1', 'h2', 'h3'];

/** Returns a healthy node, with optional overrides. */
function examined(name: string, change: Partial<NodeFacts> = {}, more = {}): ExaminedNode {
  const about = {
    version: '1.0',
    keys: [{ id: 1, fingerprint: 'a' }],
    clusterName: 'dsh',
    udpPort: 8181,
  };
  const nodes = names.map((other) => fakeNodeStatus(other, { self: other === name }));
  const daemon = { state: 'running', sockets: [], about: about as never, nodes } as const;
  const facts = { uid: 1000, user: 'ann', dshVersion: '1.0', daemon, directoryError: '' };
  const others = {
    forwardingError: '',
    socketObstacle: '',
    hasNvidiaSmi: false,
    isKilledAtLogout: false,
    clockMs: 0,
    elapsedMs: 0,
  };
  const host = { name, destination: name, isLocal: name === 'h1', skewMs: 0, remoteShell: ['ssh'] };
  return { ...host, facts: { ...facts, ...others, ...change }, ...more };
}

/** Returns the findings for a cluster of `first` (h1), `second` (h2) and a healthy h3. */
function findingsOf(second: ExaminedNode, first = examined('h1')): readonly string[] {
  const found = findProblems([first, second, examined('h3')], '1.0', '/home/ann');
  return found.map(({ check, node, problem }) => `${node} ${check}: ${problem}`);
}

const daemonOf = (change: object): Partial<NodeFacts> => {
  const { daemon } = examined('h2').facts;
  return { daemon: { ...daemon, about: { ...daemon.about!, ...change } } };
};
const withPeerState = (state: string, name: string, more = {}): Partial<NodeFacts> => {
  const { daemon } = examined('h2').facts;
  const nodes = daemon.nodes!.map((peer) =>
    peer.name === name ? { ...peer, state, ...more } : peer,
  );
  return { daemon: { ...daemon, nodes } };
};
const withGpu = withPeerState('ok', 'h2', { gpus: [{ index: 0, kind: 'nvidia', state: 'free' }] });

test.each<[string, ExaminedNode, string[]]>([
  ['a healthy cluster', examined('h2'), []],
  [
    'a node with an old version',
    examined('h2', { dshVersion: '0.9' }),
    ['h2 version: dsh 0.9 is installed, but the local node has 1.0'],
  ],
  [
    'a node without dshd',
    examined('h2', { daemon: { state: 'absent', sockets: ['/s'] } }),
    ['h2 daemon: dshd is not running at /s'],
  ],
  [
    'a different key',
    examined('h2', daemonOf({ keys: [{ id: 1, fingerprint: 'b' }] })),
    ['h2 key: its key differs from that of h1, so their daemons ignore each other'],
  ],
  ['a key rotation', examined('h2', daemonOf({ keys: [{ id: 2 }, { id: 1 }] })), []],
  [
    'a node that receives nothing from a peer',
    examined('h2', withPeerState('down', 'h3')),
    ['h3 firewall: its packets to UDP port 8181 do not reach h2'],
  ],
  [
    'a clock that is ahead',
    examined('h2', {}, { skewMs: 92_000 }),
    [
      'h2 clock: its clock is 1m32s ahead of the local clock, so make may rebuild too much or too little',
    ],
  ],
  [
    'an unresponsive GPU',
    examined('h2', withPeerState('ok', 'h2', { gpus: [{ index: 0, state: 'unresponsive' }] })),
    ['h2 gpus: no response from GPU 0'],
  ],
  [
    'a GPU that dshd and jobs see',
    examined('h2', withGpu, { jobGpus: { count: 1, error: '' } }),
    [],
  ],
  [
    'a GPU that only dshd sees',
    examined('h2', withGpu, { jobGpus: { count: 0, error: 'version mismatch' } }),
    ['h2 gpus: dshd sees 1 GPU, but in a job nvidia-smi fails: version mismatch'],
  ],
  [
    'a broken driver',
    examined('h2', {}, { jobGpus: { count: 0, error: 'version mismatch' } }),
    ['h2 gpus: nvidia-smi is installed, but lists no GPU: version mismatch'],
  ],
  ['working file forwarding', examined('h2', { directoryError: 'ENOENT', uid: 1001 }), []],
  [
    'unavailable file forwarding',
    examined('h2', { directoryError: 'ENOENT', forwardingError: 'no FUSE' }),
    ['h2 files: no FUSE'],
  ],
  [
    'unavailable socket forwarding',
    examined('h2', { socketObstacle: 'it is old' }),
    [
      "h2 localhost: localhost is the node's own, and file watchers, directory locks and sync may not reach your files, because it is old",
    ],
  ],
  [
    'a different user ID on a shared filesystem',
    examined('h2', { directoryError: 'EACCES', uid: 1001, user: 'bob' }),
    ['h2 user: your user ID is 1001 (bob) on this node, but 1000 on h1'],
  ],
  [
    'a shared directory that is read-only',
    examined('h2', { directoryError: 'EROFS' }),
    ['h2 files: /home/ann is not writable (EROFS)'],
  ],
  [
    'KillUserProcesses',
    examined('h2', { isKilledAtLogout: true }),
    ['h2 logout: systemd kills your processes at logout, so jobs are lost when their login ends'],
  ],
])('reports the expected findings for %s', (_, second, findings) => {
  expect(findingsOf(second)).toEqual(findings);
});

describe('with cluster files that list only neighbors', () => {
  const listing = (name: string, others: string, downNode = ''): ExaminedNode => {
    const nodes = [name, ...others.split(' ')].map((each) =>
      fakeNodeStatus(each, { self: each === name, state: each === downNode ? 'down' : 'ok' }),
    );
    return examined(name, { daemon: { ...examined(name).facts.daemon, nodes } });
  };
  const find = (...nodes: readonly ExaminedNode[]): readonly string[] =>
    findProblems(nodes, '1.0', '/').map(
      ({ check, node, problem }) => `${node} ${check}: ${problem}`,
    );

  it('accepts a chain', () => {
    expect(find(listing('h1', 'h2'), listing('h2', 'h1 h3'), listing('h3', 'h2'))).toEqual([]);
  });

  it('finds a node that ignores a neighbor', () => {
    expect(find(listing('h1', 'h2', 'h2'), listing('h2', 'h3'), listing('h3', 'h2'))).toEqual([
      'h2 cluster-file: listed in the cluster file of h1, but its own cluster file omits h1',
    ]);
  });

  it('finds a firewall between neighbors', () => {
    expect(find(listing('h1', 'h2', 'h2'), listing('h2', 'h1 h3'), listing('h3', 'h2'))).toEqual([
      'h2 firewall: its packets to UDP port 8181 do not reach h1',
    ]);
  });
});

describe('when nodes disagree on a value', () => {
  it('treats the majority value as correct, even if the local node differs', () => {
    const first = examined('h1', { uid: 1001 });
    expect(findingsOf(examined('h2', { uid: 1002 }), first)).toHaveLength(2);
    expect(findingsOf(examined('h2'), first)).toEqual([
      'h1 user: your user ID is 1001 (ann) on this node, but 1000 on h2',
    ]);
  });
});

test.each([
  ['Could not resolve hostname h2', 255, 'connection', /cannot find the host 'ann@h2': ssh: Could/],
  ['connect to host h2: Connection refused', 255, 'connection', /cannot connect to ann@h2/],
  ['Host key verification failed.', 255, 'host-key', /host key of ann@h2 is not known/],
  ['Permission denied (publickey).', 255, 'login', /ann@h2 needs a password/],
  ['sh: 1: dshexec: not found', 127, 'runner', /cannot find dshexec/],
  ['Account expired', 3, 'login', /ssh ann@h2 failed: ssh: Account expired/],
])('diagnoses the ssh error: %s', (line, status, check, problem) => {
  const host = { name: 'h2', destination: 'ann@h2', isLocal: false };
  const finding = diagnoseSshFailure(
    host,
    { argv: ['ssh'], timeoutMs: 0 },
    { stdout: '', stderr: `ssh: ${line}\r\n`, status },
  );
  expect(finding).toMatchObject({ check, node: 'h2', problem: expect.stringMatching(problem) });
});

test.each([
  ['Host key verification failed.', 255, "run ssh -p 22 -o 'User a b' h2 once"],
  ['Permission denied (publickey).', 255, "run ssh-copy-id -p 22 -o 'User a b' h2;"],
  ['dshexec: not found', 127, String.raw`run dshctl up -e 'ssh -p 22 -o '\''User a b'\''' h2 to`],
  ['Account expired', 3, "run ssh -p 22 -o 'User a b' h2 true;"],
])('suggests the same connection options after: %s', (stderr, status, fix) => {
  const host = { name: 'h2', destination: 'h2', isLocal: false };
  const shell = { argv: ['ssh', '-p', '22', '-o', 'User a b'], timeoutMs: 0 };
  expect(diagnoseSshFailure(host, shell, { stdout: '', stderr, status }).fix).toContain(fix);
});

it('formats findings, followed by a summary line', () => {
  const all = `${Object.keys(checks).length} checks`;
  expect(formatFindings([], 1)).toBe(`1 node, ${all}: no problems\n`);
  const finding = { check: 'clock', node: 'h2', problem: 'it is late', fix: 'set it' } as const;
  expect(formatFindings([finding], 2)).toBe(
    `h2: it is late [clock]\n    fix: set it\n2 nodes, ${all}: 1 finding\n`,
  );
});

test('one-sided discovery is not blamed on a cluster file that lists the node', () => {
  const daemon = {
    ...examined('h2').facts.daemon,
    nodes: [fakeNodeStatus('h2'), fakeNodeStatus('h3')],
  };
  const first = examined('h1', daemonOf({ broadcast: '10.0.0.255' }));
  expect(findingsOf(examined('h2', { daemon }), first)).toEqual([
    'h2 cluster-file: known to h1, but it has neither listed nor discovered h1',
  ]);
});
