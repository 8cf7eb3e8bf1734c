/** The parts of `dshctl doctor` that need no node. */
import { readFileSync } from 'node:fs';
import { describe, expect, it, test } from 'vitest';
import { checks, type Examined, findProblems } from '../../../../src/dshctl/doctor/checks.ts';
import { describeFindings } from '../../../../src/dshctl/doctor/diagnose.ts';
import type { NodeFacts } from '../../../../src/dshctl/doctor/facts.ts';
import { explainFailure } from '../../../../src/dshctl/doctor/ssh-errors.ts';
import { madeUpNode } from '../../../fixtures/fake-reports.ts';

it('has all checks in docs/guide/troubleshooting.md, in their order', () => {
  const text = readFileSync(
    new URL('../../../../docs/guide/troubleshooting.md', import.meta.url),
    'utf8',
  );
  const rows = [...text.matchAll(/^\| `(.+?)` +\| (.+?) +\|$/gm)];
  expect(rows.map(([, name, title]) => [name, title])).toEqual(Object.entries(checks));
  expect(text).toContain(`8 nodes, ${rows.length} checks`);
});

const names = ['h1', 'h2', 'h3'];

/** A sound node. */
function examined(name: string, change: Partial<NodeFacts> = {}, more = {}): Examined {
  const about = {
    version: '1.0',
    keys: [{ id: 1, print: 'a' }],
    clusterName: 'dsh',
    udpPort: 8181,
  };
  const nodes = names.map((other) => madeUpNode(other, { self: other === name }));
  const daemon = { state: 'answers', sockets: [], about: about as never, nodes } as const;
  const facts = { uid: 1000, user: 'ann', dshVersion: '1.0', daemon, directoryError: '' };
  const others = { filesRefusal: '', clockMs: 0, tookMs: 0 };
  const host = { name, destination: name, isHere: name === 'h1', skewMs: 0 };
  return { ...host, facts: { ...facts, ...others, ...change }, ...more };
}

/** What the doctor finds if h2 is like this, and h1 and h3 are sound. */
function findingsOf(second: Examined, first = examined('h1')): readonly string[] {
  const found = findProblems([first, second, examined('h3')], '1.0', '/home/ann');
  return found.map(({ check, node, what }) => `${node} ${check}: ${what}`);
}

const daemonOf = (change: object): Partial<NodeFacts> => {
  const { daemon } = examined('h2').facts;
  return { daemon: { ...daemon, about: { ...daemon.about!, ...change } } };
};
const withView = (state: string, name: string, more = {}): Partial<NodeFacts> => {
  const { daemon } = examined('h2').facts;
  const nodes = daemon.nodes!.map((view) =>
    view.name === name ? { ...view, state, ...more } : view,
  );
  return { daemon: { ...daemon, nodes } };
};

test.each<[string, Examined, string[]]>([
  ['a sound cluster', examined('h2'), []],
  [
    'a node with an old version',
    examined('h2', { dshVersion: '0.9' }),
    ['h2 version: it has dsh 0.9, this node has 1.0'],
  ],
  [
    'a dshd that is gone',
    examined('h2', { daemon: { state: 'absent', sockets: ['/s'] } }),
    ['h2 daemon: no dshd answers at /s'],
  ],
  [
    'another key',
    examined('h2', daemonOf({ keys: [{ id: 1, print: 'b' }] })),
    ['h2 key: its dshd has another key than that of h1, so they ignore each other'],
  ],
  ['a change of keys', examined('h2', daemonOf({ keys: [{ id: 2 }, { id: 1 }] })), []],
  [
    'a node that does not hear another one',
    examined('h2', withView('silent', 'h3')),
    ['h3 firewall: its packets to UDP port 8181 do not reach h2'],
  ],
  [
    'a clock that is ahead',
    examined('h2', {}, { skewMs: 92_000 }),
    ['h2 clock: its clock is 1m32s ahead of this one, so make may build too much or too little'],
  ],
  [
    'a GPU that does not answer',
    examined('h2', withView('ok', 'h2', { gpus: [{ index: 0, state: 'silent' }] })),
    ['h2 gpus: no answer from GPU 0'],
  ],
  ['files that travel', examined('h2', { directoryError: 'ENOENT', uid: 1001 }), []],
  [
    'files that cannot travel',
    examined('h2', { directoryError: 'ENOENT', filesRefusal: 'no FUSE' }),
    ['h2 files: no FUSE'],
  ],
  [
    'another user on a node that shares the files',
    examined('h2', { directoryError: 'EACCES', uid: 1001, user: 'bob' }),
    ['h2 user: you have user ID 1001 (bob) there, and 1000 on h1'],
  ],
  [
    'a shared directory that is read-only',
    examined('h2', { directoryError: 'EROFS' }),
    ['h2 files: /home/ann is not writable there (EROFS)'],
  ],
])('finds what is wrong in %s', (_, second, findings) => {
  expect(findingsOf(second)).toEqual(findings);
});

describe('with cluster files that list only neighbours', () => {
  const listing = (name: string, others: string, silent = ''): Examined => {
    const nodes = [name, ...others.split(' ')].map((each) =>
      madeUpNode(each, { self: each === name, state: each === silent ? 'silent' : 'ok' }),
    );
    return examined(name, { daemon: { ...examined(name).facts.daemon, nodes } });
  };
  const find = (...nodes: readonly Examined[]): readonly string[] =>
    findProblems(nodes, '1.0', '/').map(({ check, node, what }) => `${node} ${check}: ${what}`);

  it('accepts a chain', () => {
    expect(find(listing('h1', 'h2'), listing('h2', 'h1 h3'), listing('h3', 'h2'))).toEqual([]);
  });

  it('finds a node that ignores a neighbour', () => {
    expect(find(listing('h1', 'h2', 'h2'), listing('h2', 'h3'), listing('h3', 'h2'))).toEqual([
      'h2 cluster-file: it is in the cluster file of h1, but its own dshd does not list h1',
    ]);
  });

  it('finds a firewall between neighbours', () => {
    expect(find(listing('h1', 'h2', 'h2'), listing('h2', 'h1 h3'), listing('h3', 'h2'))).toEqual([
      'h2 firewall: its packets to UDP port 8181 do not reach h1',
    ]);
  });
});

describe('of different values', () => {
  it('takes the most common one for correct, even if this node has another', () => {
    const first = examined('h1', { uid: 1001 });
    expect(findingsOf(examined('h2', { uid: 1002 }), first)).toHaveLength(2);
    expect(findingsOf(examined('h2'), first)).toEqual([
      'h1 user: you have user ID 1001 (ann) there, and 1000 on h2',
    ]);
  });
});

test.each([
  ['Could not resolve hostname h2', 255, 'connection', /cannot find the host 'ann@h2': ssh: Could/],
  ['connect to host h2: Connection refused', 255, 'connection', /cannot connect to ann@h2/],
  ['Host key verification failed.', 255, 'host-key', /host key of ann@h2 is not known/],
  ['Permission denied (publickey).', 255, 'login', /ann@h2 needs a password/],
  ['sh: 1: dshexec: not found', 127, 'runner', /does not find dshexec/],
  ['Account expired', 3, 'login', /ssh ann@h2 failed: ssh: Account expired/],
])('%s', (line, status, check, what) => {
  const host = { name: 'h2', destination: 'ann@h2', isHere: false };
  const finding = explainFailure(host, { stdout: '', stderr: `ssh: ${line}\r\n`, status });
  expect(finding).toMatchObject({ check, node: 'h2', what: expect.stringMatching(what) });
});

it('says that there is nothing, and counts what there is', () => {
  const all = `${Object.keys(checks).length} checks`;
  expect(describeFindings([], 1)).toBe(`1 node, ${all}: no problems\n`);
  const finding = { check: 'clock', node: 'h2', what: 'it is late', fix: 'set it' } as const;
  expect(describeFindings([finding], 2)).toBe(
    `h2: it is late [clock]\n    fix: set it\n2 nodes, ${all}: 1 finding\n`,
  );
});
