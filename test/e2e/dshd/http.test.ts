/**
 * Tests the HTTP server of dshd: conformance to the OpenAPI document, static files, misbehaving
 * clients and port conflicts.
 */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { startLabWithoutSsh } from '../../../tools/lab/loopback.ts';
import { acceptsConnections, reserveLoopbackNetwork, ports } from '../../../tools/lab/network.ts';
import { isAlive, readProcess } from '../../../tools/lab/process-table.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { requestHttp, type HttpEndpoint, sendRaw } from '../../fixtures/http-client.ts';
import { findSchemaErrors, openapi, schemaOf } from '../../fixtures/openapi.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

let lab: Lab;
let endpoint: HttpEndpoint;

beforeAll(async () => {
  lab = await startLabWithoutSsh({ hosts: 2 });
  endpoint = { address: lab.host('h1').address, port: ports.http };
});

afterAll(() => lab.close());

async function getJson(path: string): Promise<{ status: number; value: unknown }> {
  const { status, headers, body } = await requestHttp(endpoint, path);
  expect(headers['content-type']).toBe('application/json');
  return { status, value: JSON.parse(body) as unknown };
}

describe('the API', () => {
  test('responds to every route as the OpenAPI document specifies', async () => {
    // An explanation exists only after the first placement.
    expect((await lab.runFrom('h1', ['dsh', '-H', 'h2', 'true'])).status).toBe(0);
    await waitUntil('the first history sample', async () => {
      const { value } = await getJson('/api/v1/history');
      return (value as { load: unknown[] }).load.length > 0;
    });
    const paths: [path: string, documented: string, status: number][] = [
      ['/api/v1/nodes', '/api/v1/nodes', 200],
      ['/api/v1/jobs', '/api/v1/jobs', 200],
      ['/api/v1/explain/1', '/api/v1/explain/{job}', 200],
      ['/api/v1/explain/99', '/api/v1/explain/{job}', 404],
      ['/api/v1/explain/one', '/api/v1/explain/{job}', 400],
      ['/api/v1/history', '/api/v1/history', 200],
      ['/api/v1/history?node=h2', '/api/v1/history', 200],
      ['/api/v1/history?node=h3', '/api/v1/history', 404],
      ['/api/v1/history?nod=h2', '/api/v1/history', 400],
    ];
    for (const [path, documented, status] of paths) {
      const response = await getJson(path);
      const violations = findSchemaErrors(schemaOf(documented, status), response.value);
      expect({ path, status: response.status, faults: violations }).toEqual({
        path,
        status,
        faults: [],
      });
    }
    const tried = new Set(paths.map(([, documented]) => documented));
    const others = ['/metrics', '/healthz'];
    expect([...tried, ...others].toSorted()).toEqual(Object.keys(openapi.paths).toSorted());
  });

  test('serves health checks and HEAD requests', async () => {
    expect(await requestHttp(endpoint, '/healthz')).toMatchObject({ status: 200, body: 'ok\n' });
    const head = await requestHttp(endpoint, '/api/v1/nodes', { method: 'HEAD' });
    expect(head).toMatchObject({ status: 200, body: '' });
    expect(Number(head.headers['content-length'])).toBeGreaterThan(100);
  });
});

describe('the static files of the web page', () => {
  const gzip = { 'Accept-Encoding': 'br, gzip;q=0.8' };

  test.each(['/', '/app.js', '/style.css', '/icon.svg'])(
    'are served at %s with gzip negotiation and ETags',
    async (path) => {
      const plain = await requestHttp(endpoint, path);
      const compressed = await requestHttp(endpoint, path, { headers: gzip });
      expect(plain.status).toBe(200);
      expect(plain.headers['content-encoding']).toBeUndefined();
      expect(compressed.headers['content-encoding']).toBe('gzip');
      const lengths = [compressed, plain].map(({ headers }) => Number(headers['content-length']));
      expect(lengths[0]).toBeLessThan(lengths[1]!);
      // Each encoding has its own ETag, and a matching If-None-Match gets a 304 without a body.
      for (const [response, headers] of [
        [plain, {}],
        [compressed, gzip],
      ] as const) {
        const tag = String(response.headers['etag']);
        const again = await requestHttp(endpoint, path, {
          headers: { ...headers, 'If-None-Match': tag },
        });
        expect(again).toMatchObject({ status: 304, body: '' });
      }
      expect(compressed.headers['etag']).not.toBe(plain.headers['etag']);
      const refused = await requestHttp(endpoint, path, {
        headers: { 'Accept-Encoding': 'gzip;q=0' },
      });
      expect(refused.headers['content-encoding']).toBeUndefined();
    },
  );
});

describe('promtool', { tags: ['prometheus'] }, () => {
  test('accepts the metrics', async () => {
    const { body, headers } = await requestHttp(endpoint, '/metrics');
    expect(headers['content-type']).toBe('text/plain; version=0.0.4; charset=utf-8');
    expect(body).toContain('dsh_node_up{node="h2"} 1');
    const result = await runCommand(['promtool', 'check', 'metrics'], { input: body });
    expect(result).toMatchObject({ status: 0, stdout: '', stderr: '' });
  });
});

describe('with untrusted clients, the server', () => {
  const sockets: Socket[] = [];

  afterEach(() => {
    for (const socket of sockets.splice(0)) socket.destroy();
  });

  function open(text = ''): Socket {
    const socket = connect(endpoint.port, endpoint.address);
    socket.on('error', () => {});
    socket.write(text);
    sockets.push(socket);
    return socket;
  }

  const refused: [what: string, request: string, status: number][] = [
    ['a foreign Host header', 'GET / HTTP/1.1\r\nHost: evil.example\r\n\r\n', 421],
    ['a missing Host header', 'GET / HTTP/1.1\r\nConnection: close\r\n\r\n', 400],
    ['a missing Host header in HTTP/1.0', 'GET / HTTP/1.0\r\n\r\n', 421],
    ['two Host headers', 'GET / HTTP/1.1\r\nHost: localhost\r\nHost: evil.example\r\n\r\n', 421],
    ['a POST', 'POST /api/v1/nodes HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n', 405],
    ['an unknown method', 'BREW / HTTP/1.1\r\nHost: localhost\r\n\r\n', 400],
    ['a non-HTTP request', 'EHLO localhost\r\n\r\n', 400],
    [
      'an oversized header',
      `GET / HTTP/1.1\r\nHost: localhost\r\nX: ${'x'.repeat(20_000)}\r\n\r\n`,
      431,
    ],
    ['an oversized path', `GET /${'x'.repeat(20_000)} HTTP/1.1\r\nHost: localhost\r\n\r\n`, 431],
    [
      'a cross-site request',
      'GET /api/v1/nodes HTTP/1.1\r\nHost: localhost\r\nSec-Fetch-Site: cross-site\r\nSec-Fetch-Mode: no-cors\r\n\r\n',
      403,
    ],
  ];
  test.each(refused)('rejects %s', async (_what, request, status) => {
    expect(await sendRaw(endpoint, request)).toMatch(new RegExp(`^HTTP/1.1 ${status} `));
  });

  test.each([
    '/../package.json',
    '/..%2f..%2fpackage.json',
    '/web/index.html',
    '/index.html/',
    '//etc/passwd',
    '/index.html.gz',
    '/%00',
    '/api',
    '/api/v1/',
    '/api/v1/nodes/',
    'http://evil.example/api/v1/nodes',
    '*',
  ])('responds to %s with 404', async (path) => {
    expect(await requestHttp(endpoint, path)).toMatchObject({ status: 404 });
  });

  test('forbids framing, cross-origin reads and MIME sniffing', async () => {
    for (const path of ['/', '/api/v1/nodes', '/nowhere', '/metrics']) {
      const { headers } = await requestHttp(endpoint, path);
      expect(headers).toMatchObject({ 'x-content-type-options': 'nosniff' });
      expect(headers['content-security-policy']).toMatch(/^default-src 'none'; .*frame-ancestors/);
      expect(headers['access-control-allow-origin']).toBeUndefined();
    }
  });

  test('disconnects clients that never finish their request, without delaying others', async () => {
    const slow = Array.from({ length: 200 }, () => open('GET / HTTP/1.1\r\nHost: localho'));
    const closures = slow.map((socket) => once(socket.resume(), 'close'));
    expect((await requestHttp(endpoint, '/healthz')).status).toBe(200);
    await Promise.all(closures);
  });
});

describe('the HTTP port', () => {
  const directory = createTemporaryDirectory();

  /**
   * Starts a daemon in the background, calls `check` with its stderr, and then stops the daemon.
   */
  async function withDaemon(
    address: string,
    args: readonly string[],
    check: (log: string) => Promise<void>,
  ): Promise<void> {
    const listenArgs = ['--listen', address, '--socket', join(directory, 'dshd.sock')];
    const program = join(projectDirectory, 'dist/dshd.js');
    const started = await runCommand([
      process.execPath,
      program,
      '-b',
      '-p',
      ...listenArgs,
      ...args,
    ]);
    expect(started).toMatchObject({ status: 0 });
    const identity = readProcess(Number(started.stdout))!;
    try {
      await check(started.stderr);
    } finally {
      process.kill(identity.pid, 'SIGTERM');
      await waitUntil('the daemon to exit', () => !isAlive(identity));
    }
  }

  test('is disabled by --http-port 0', async () => {
    const network = await reserveLoopbackNetwork(1);
    await withDaemon(network.address(1), ['--http-port', '0'], async () => {
      expect(await acceptsConnections(network.address(1), ports.http)).toBe(false);
    });
    await network.release();
  });

  test('causes a warning if it is in use by default, and an error if it was requested explicitly', async () => {
    const network = await reserveLoopbackNetwork(1);
    const address = network.address(1);
    const other = createServer().listen(ports.http, address);
    await once(other, 'listening');
    const log = join(directory, 'log');
    const message = new RegExp(
      `cannot use TCP port 8383 of ${address}: address already in use: .*--http-port`,
    );
    await withDaemon(address, ['--log', log], async () => {
      const { stdout } = await runCommand(['cat', log]);
      expect(stdout).toMatch(message);
      expect(stdout).toMatch(/ started: /);
    });
    const program = join(projectDirectory, 'dist/dshd.js');
    const args = ['--listen', address, '--socket', join(directory, 's'), '--http-port', '8383'];
    const result = await runCommand([process.execPath, program, ...args]);
    expect(result).toMatchObject({ status: 1, stdout: '' });
    expect(result.stderr).toMatch(message);
    expect(result.stderr).toMatch(/^dshd: [^\n]*\n$/);
    other.close();
    await network.release();
  });
});
