/** Tests how recipe commands pass their reservations on, with real daemons and simulated loads. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { createPlacer } from '../../../src/agent/placement/request-node.ts';
import { createWarmNodes } from '../../../src/agent/placement/warm-nodes.ts';
import { type JobRequest, parseRequest } from '../../../src/agent/request.ts';
import type { BuildProfile } from '../../../src/core/wire/build-profile.ts';
import { commandFields } from '../../../src/core/wire/command.ts';
import { defaultConstraints } from '../../../src/core/wire/constraints.ts';
import { encodeFields } from '../../../src/core/wire/field-list.ts';
import { connectAdminSocket, type DaemonLink } from '../../../src/clients/daemon/control-client.ts';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLabWithoutSsh } from '../../../tools/lab/loopback.ts';
import { writeProcfs } from '../../../tools/lab/procfs.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { encodeRequest } from '../../fixtures/encode-request.ts';

const success = { type: 'exited', status: 0 } as const;
let procfs: string;
let lab: Lab;
let daemon: DaemonLink;

beforeAll(async () => {
  procfs = mkdtempSync(`${tmpdir()}/dsh-procfs-`);
  for (const host of ['h1', 'h2', 'h3']) writeProcfs(`${procfs}/${host}`, { cpus: 4 });
  lab = await startLabWithoutSsh({
    hosts: 3,
    procfs: (host) => `${procfs}/${host}`,
    attributes: (host) => (host === 'h1' ? 'cpus=0' : ''),
  });
  daemon = (await connectAdminSocket(lab.host('h1').socket))!;
});
afterAll(async () => {
  daemon.close();
  await lab.close();
  rmSync(procfs, { recursive: true });
});

const countPlacements = async () => (await daemon.counters()).placements;
const waitUntilIdle = () =>
  waitUntil('all reservations to be released', async () =>
    (await daemon.nodes()).every(({ jobs }) => jobs === 0),
  );

async function connectTo(node: string): Promise<DaemonLink> {
  const link = (await connectAdminSocket(lab.host(node).socket))!;
  onTestFinished(link.close);
  return link;
}

/** Returns a function that places a recipe command as the agent does, on a clock that stands still. */
function createRecipePlacer() {
  vi.useFakeTimers({ toFake: ['performance'] });
  const placer = createPlacer({ DSH_SOCKET: lab.host('h1').socket }, createWarmNodes());
  onTestFinished(() => {
    vi.useRealTimers();
    placer.close();
  });
  const command = encodeFields(commandFields, { arguments: ['cc'], directory: '/' });
  const parsed = parseRequest(encodeRequest({ command, remoteShell: 'ssh', files: 'node' }));
  if (!parsed.ok) throw new Error(parsed.reason);
  return async (changes: Partial<JobRequest & BuildProfile> = {}) => {
    const request = { ...parsed.value, ...changes };
    const profile = { cachedNodes: ['h2', 'h3'], otherRecipeCount: 1, ...changes };
    const excluded = new Set(request.exclude);
    const placement = await placer.requestNode(request, excluded, false, undefined, profile);
    if (placement.kind === 'refused') throw new Error(placement.reason);
    return { node: placement.node, ...placement.reservation! };
  };
}

describe('a reservation', () => {
  test.each([
    ['the same requirements', 1, {}, success],
    ['a failure', 2, {}, { type: 'exited', status: 1 }],
    ['a cancellation', 2, {}, 'canceled'],
    ['a lost node', 2, {}, 'lost'],
    ['a disconnected node', 2, { cachedNodes: [] }, success],
    ['more CPUs', 2, { cpus: 2 }, success],
    ['an exclusion', 2, { exclude: ['h2'] }, success],
    ['a named node', 2, { only: ['h2'] }, success],
    ['a straggler', 2, { stragglerMs: 9000 }, success],
    ['a serial step', 2, { otherRecipeCount: 0 }, success],
  ] as const)('with %s, two commands take %i placements', async (_, count, changes, outcome) => {
    const place = createRecipePlacer();
    const before = await countPlacements();
    (await place()).release(outcome);
    await place(changes);
    expect((await countPlacements()) - before).toBe(count);
  });

  test('is released if no command takes it over', async () => {
    const { node, release } = await createRecipePlacer()();
    const link = await connectTo(node);
    const countJobs = async () => (await link.nodes()).find(({ self }) => self)!.jobs;
    await waitUntil('the reservation', async () => (await countJobs()) === 1);
    release(success);
    await waitUntil('its release', async () => (await countJobs()) === 0);
  });

  test('leaves a draining node three seconds after it was granted', async () => {
    const place = createRecipePlacer();
    const first = await place();
    const node = await connectTo(first.node);
    await node.setDraining(true);
    await waitUntil('the drain', async () =>
      (await daemon.nodes()).some(({ state }) => state === 'draining'),
    );
    vi.advanceTimersByTime(2000);
    first.release(success);
    const second = await place();
    expect(second.node).toBe(first.node);
    second.release(success);
    vi.advanceTimersByTime(1000);
    expect((await place()).node).not.toBe(first.node);
    await node.setDraining(false);
  });
});

test("a build lists each command, yields to another user's job, and leaves nothing reserved", {
  tags: ['make'],
}, async () => {
  const work = 'i=0; while [ $$i -lt 20000 ]; do i=$$((i+1)); done';
  // The commands end one at a time, so that none is a serial step.
  const recipe = `${work}; flock lock sleep 0.1; while [ -e hold ]; do sleep 0.1; done; : $@`;
  writeFileSync(
    `${lab.directory}/Makefile`,
    `all: $(shell seq 9999)\nMakefile: ;\n%: ; @${recipe}\n`,
  );
  const firstJob = Math.max(0, ...(await daemon.jobs()).map(({ job }) => job)) + 1;
  const listReusing = async (wanted: string) =>
    (await daemon.jobs()).filter(
      ({ id, job, state }) => job >= firstJob && id !== `f${job}` && state === wanted,
    );
  const build = lab.runFrom('h1', ['dsh-make', '-j3', '-C', lab.directory]);
  await waitUntil('reused reservations', async () => (await listReusing('succeeded')).length >= 3);
  const finished = await listReusing('succeeded');
  expect(new Set(finished.map(({ clientPid }) => clientPid)).size).toBe(finished.length);

  const { id, node } = finished[0]!;
  const other = await connectTo(node);
  const constraints = {
    ...defaultConstraints,
    mount: 'optional' as const,
    only: [node],
    cpus: 4,
    wait: { gpus: 0, gpuMemoryBytes: 0, waitedMs: 0 },
  };
  expect(
    await other.place(constraints, { label: { user: 'bob', command: '' } }, () => {}),
  ).toMatchObject({ op: 'placed', node });
  await waitUntil('the build to leave the node', async () => {
    const running = (await daemon.jobs()).filter(({ state }) => state === 'running');
    return running.length === 3 && running.every((each) => each.node !== node);
  });
  other.close();

  expect((await lab.runFrom('h1', ['dshctl', 'kill', id])).stderr).toMatch(/already finished/);
  await waitUntil('a reusing command to be killed', async () => {
    writeFileSync(`${lab.directory}/hold`, '');
    const [job] = await listReusing('running');
    const result = job && (await lab.runFrom('h1', ['dshctl', 'kill', job.id]));
    rmSync(`${lab.directory}/hold`);
    return result?.status === 0;
  });
  expect(await build).toMatchObject({ status: 2 });
  await waitUntilIdle();
});
