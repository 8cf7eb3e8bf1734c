/**
 * The setup program, which handles one request from `dshctl up` or `dshctl down`: it starts or
 * stops dshd on the host where it runs, or reports what stopping would affect.
 *
 * dshctl pipes this program to `dshexec --probe`, which reads JavaScript from stdin and runs it.
 * The program therefore also works where another version of dsh is installed, and the cluster key
 * never appears in a command line. On failure, the program prints one line and exits with status 1.
 */
import { RESPONSE_PREFIX, type SetupRequest, type SetupResponse } from './protocol.ts';
import { startSystemDaemon, stopSystemDaemon } from './system-daemon.ts';
import { inspect } from './inspect.ts';
import { startUserDaemon, stopUserCluster } from './user-daemon.ts';

/** dshctl prepends the definition of this variable to the program text. */
declare const dshSetupRequest: SetupRequest;

try {
  const response = await handle(dshSetupRequest);
  process.stdout.write(`\n${RESPONSE_PREFIX}${JSON.stringify(response)}\n`);
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  process.exitCode = 1;
}

async function handle(request: SetupRequest): Promise<SetupResponse> {
  const isRoot = process.getuid!() === 0;
  process.umask(0o022);
  switch (request.op) {
    case 'start':
      return { summary: isRoot ? startSystemDaemon(request) : await startUserDaemon(request) };
    case 'inspect':
      return inspect(request);
    case 'stop':
      await (isRoot ? stopSystemDaemon() : stopUserCluster(request.transports));
      return {};
  }
}
