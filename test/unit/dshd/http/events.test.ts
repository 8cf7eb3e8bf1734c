/** Tests event streams with a real server and real clients, and a fake cluster state. */
import { once } from 'node:events';
import { createServer, get, type IncomingMessage, type Server } from 'node:http';
import { type AddressInfo, createConnection } from 'node:net';
import { createInterface } from 'node:readline';
import { getRequestListener, type HttpBindings } from '@hono/node-server';
import { Hono } from 'hono';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { waitUntil } from '../../../../tools/lab/wait.ts';
import type { ClusterUpdate } from '../../../../src/core/wire/web-api.ts';
import { createEventStreams, type EventStreams } from '../../../../src/dshd/http/events.ts';
import { fakeJobReport, fakeNodeStatus } from '../../../fixtures/fake-reports.ts';

let state: ClusterUpdate;
let streams: EventStreams;
let server: Server;

beforeEach(async () => {
  state = {
    self: 'n1',
    clockSeconds: 0,
    removedJobs: [],
    nodes: [fakeNodeStatus('n1'), fakeNodeStatus('n2')],
    jobs: [],
  };
  streams = createEventStreams(() => state);
  const app = new Hono<{ Bindings: HttpBindings }>().get('/', (c) => streams.open(c));
  // Other test files share this process and its globals.
  const listener = getRequestListener(app.fetch, { overrideGlobalObjects: false });
  server = createServer((request, response) => void listener(request, response));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
});

afterEach(() => {
  server.close();
  server.closeAllConnections();
});

async function connect(): Promise<IncomingMessage> {
  const { port } = server.address() as AddressInfo;
  const [response] = (await once(get({ host: '127.0.0.1', port, agent: false }), 'response')) as [
    IncomingMessage,
  ];
  response.on('error', () => {});
  return response;
}

interface ReceivedEvent {
  readonly event: string;
  readonly state: ClusterUpdate;
}

/** Opens a stream, and returns a function that waits for its next event. */
async function listen(): Promise<() => Promise<ReceivedEvent>> {
  const response = await connect();
  const lines = createInterface(response)[Symbol.asyncIterator]();
  return async () => {
    let event = '';
    for (;;) {
      const { value = '', done } = await lines.next();
      if (done) throw new Error('the stream was closed');
      if (value.startsWith('event: ')) event = value.slice('event: '.length);
      if (value.startsWith('data: ')) {
        return { event, state: JSON.parse(value.slice('data: '.length)) as ClusterUpdate };
      }
    }
  };
}

describe('an event stream', () => {
  it('starts with a snapshot, and continues with changes', async () => {
    const next = await listen();
    expect(await next()).toEqual({ event: 'snapshot', state });
    state = { ...state, nodes: [fakeNodeStatus('n1'), fakeNodeStatus('n2', { state: 'down' })] };
    const change = await next();
    expect(change.event).toBe('change');
    expect(change.state).toEqual({ ...state, nodes: [fakeNodeStatus('n2', { state: 'down' })] });
    state = { ...state, jobs: [fakeJobReport(7)] };
    expect((await next()).state).toEqual({ ...state, nodes: [], jobs: [fakeJobReport(7)] });
    state = { ...state, jobs: [fakeJobReport(7, { finishedSecondsAgo: 1, outcome: 'exited 0' })] };
    expect((await next()).state.jobs).toMatchObject([{ job: 7, outcome: 'exited 0' }]);
  });

  it("sends a change to existing clients when a new client's arrival reveals it", async () => {
    const first = await listen();
    await first();
    state = { ...state, nodes: [fakeNodeStatus('n1'), fakeNodeStatus('n2', { jobs: 3 })] };
    const second = await listen();
    expect((await second()).event).toBe('snapshot');
    expect((await first()).state.nodes).toMatchObject([{ name: 'n2', jobs: 3 }]);
  });

  it('reports removed jobs, but not changes of position or age', async () => {
    state = { ...state, jobs: [1, 2].map((position) => fakeJobReport(position, { position })) };
    const next = await listen();
    await next();
    state = { ...state, jobs: [fakeJobReport(2, { position: 1, placedSecondsAgo: 9 })] };
    expect((await next()).state).toMatchObject({ jobs: [], removedJobs: ['ada/f1'] });
  });

  it('sends a new snapshot when a node is removed from the cluster file', async () => {
    const next = await listen();
    await next();
    state = { ...state, nodes: [fakeNodeStatus('n1')] };
    expect(await next()).toEqual({ event: 'snapshot', state });
  });

  it('disconnects a client that does not read', async () => {
    const stalled = await connect();
    stalled.pause();
    const reader = await listen();
    await reader();
    for (let count = 1; streams.count() > 1; count += 1) {
      const note = String(count).repeat(4e6);
      state = {
        ...state,
        nodes: [fakeNodeStatus('n1', { note, jobs: count }), fakeNodeStatus('n2')],
      };
      await reader();
    }
    expect(streams.count()).toBe(1);
  });

  it('accepts 128 clients, and another once one disconnects', async () => {
    const open = await Promise.all(Array.from({ length: 128 }, connect));
    const rejected = await connect();
    expect(rejected.statusCode).toBe(503);
    open[0]!.destroy();
    await waitUntil('the daemon to notice', () => streams.count() === 127);
    expect((await connect()).statusCode).toBe(200);
  });

  it('releases the streams of pipelined requests when their connection closes', async () => {
    const socket = createConnection((server.address() as AddressInfo).port, '127.0.0.1');
    socket.write('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n'.repeat(3));
    await waitUntil('three streams', () => streams.count() === 3);
    socket.destroy();
    await waitUntil('their release', () => streams.count() === 0);
  });
});
