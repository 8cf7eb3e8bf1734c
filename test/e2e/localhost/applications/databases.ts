/** Runs destructive test suites while PostgreSQL and Redis listen on both newton and kepler. */
import { beforeAll, beforeEach, expect, test } from 'vitest';
import { type ApplicationLab, NODES } from '../../../fixtures/application-lab.ts';
import { readDocSection } from '../../../fixtures/doc-section.ts';

const SERVER_HOSTS = ['newton', 'kepler'];

/** The servers accept the same credentials. PostgreSQL's socket uses peer authentication. */
const startServers = `install -d -o postgres /run/postgresql; install -d -o redis /run/redis; cd /
  pg_ctlcluster $(ls /etc/postgresql) main start -- -o '-h 127.0.0.1,::1 -p 5432'
  runuser -u postgres -- psql -p 5432 -c "create user anna password 'secret'" -c 'create database anna owner anna'
  runuser -u redis -- redis-server --daemonize yes --save '' --bind 127.0.0.1 ::1 \\
    --unixsocket /run/redis/redis-server.sock --unixsocketperm 777
  wait_for redis-cli ping`;

const psql = 'cd /; runuser -u anna -- psql -p 5432 -qAtc';

/** Each test deletes the order that is named after its route to the server. */
const ORDERS = '127.0.0.1 ::1 localhost socket';
const ALL_DATA = `postgresql ${ORDERS} redis ${ORDERS}`;
const NO_DATA = 'postgresql redis';

const createOrders = `${psql} "drop table if exists orders;
    create table orders as select unnest(string_to_array('${ORDERS}', ' ')) as name"
  redis-cli sadd orders ${ORDERS}`;

const listOrders = `echo postgresql $(${psql} 'table orders' | sort) redis $(redis-cli smembers orders | sort)`;

const suite = `import psycopg2, pytest, redis, socket
pytestmark = pytest.mark.parametrize("route", "${ORDERS}".split())

def test_postgresql(route):
    options = {} if route == "socket" else {"host": route, "password": "secret"}
    with psycopg2.connect(dbname="anna", **options) as db, db.cursor() as cursor:
        cursor.execute("delete from orders where name = %s", [route])
        assert cursor.rowcount == 1

def test_redis(route):
    path = "/run/redis/redis-server.sock" if route == "socket" else None
    assert redis.Redis(route, unix_socket_path=path).srem("orders", route) == 1

def teardown_function():
    open(socket.gethostname() + ".host", "w").close()`;

const otherOutcomes = `import redis, socket
def test_failure(): assert redis.Redis().echo("a") == b"b"
def test_refused(): socket.create_connection(("127.0.0.1", 5999))
def test_own_server():
    with socket.create_server(("127.0.0.1", 0)) as server:
        socket.create_connection(server.getsockname()).sendall(b"a")
        assert server.accept()[0].recv(1) == b"a"`;

/** Defines the tests. */
export function defineDatabaseTests(lab: ApplicationLab): void {
  const onServers = (script: string) =>
    Promise.all(SERVER_HOSTS.map((host) => lab.sudo(host, script)));
  beforeAll(() => onServers(startServers));
  beforeEach(async () => {
    await onServers(createOrders);
    await lab.write('test_orders.py', suite);
  });

  test("a test suite changes only the caller's data, over TCP and Unix sockets", async () => {
    expect(await lab.run('dsh -H kepler pytest -q')).toMatch(/^\.{8} .*\n8 passed in .*$/);
    expect(await onServers(listOrders)).toEqual([NO_DATA, ALL_DATA]);
  });

  test("with --localhost=node, the suite changes only the node's data", async () => {
    expect(await lab.run('dsh -H kepler --localhost=node pytest -q')).toContain('8 passed');
    expect(await onServers(listOrders)).toEqual([ALL_DATA, NO_DATA]);
  });

  test("the servers' own clients reach the caller", async () => {
    await lab.run(`dsh -H kepler psql -p 5432 -c 'delete from orders'
      dsh -H kepler redis-cli del orders`);
    expect(await onServers(listOrders)).toEqual([NO_DATA, ALL_DATA]);
  });

  const workers = NODES.map((node) => `--tx 'popen//python=dsh -H ${node} python3'`).join(' ');
  const [documented] = readDocSection('docs/integrations.md', 'Test suites').blocks[0]!.split('\n');
  test.for([
    ['on three nodes', `pytest -d ${workers}`, /^curie.host hubble.host kepler.host$/],
    ['on one node', 'dsh -H kepler pytest -n 3', /^kepler.host$/],
    ['that dsh places', documented!.replace('16*', '3*'), /^(?!.*newton)\w/],
  ] as const)(
    'pytest-xdist workers %s give the local result',
    async ([, command, expectedHosts]) => {
      await lab.write('test_outcomes.py', otherOutcomes);
      const listResults = (pytest: string) =>
        lab.run(
          `{ COLUMNS=200 ${pytest} -rA || echo "STATUS $?"; } | grep -E '^[A-Z]{5,} ' | sort`,
        );
      const local = await listResults('pytest -n 3');
      expect(local).toMatch(/^(FAILED .*\n){2}(PASSED .*\n){9}STATUS 1$/);
      await onServers(createOrders);
      await lab.run('rm newton.host');

      expect(await listResults(command)).toBe(local);
      expect(await lab.run('echo *.host')).toMatch(expectedHosts);
      expect(await onServers(listOrders)).toEqual([NO_DATA, ALL_DATA]);
    },
  );
}
