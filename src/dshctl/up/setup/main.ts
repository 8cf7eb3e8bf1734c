/**
 * The service program: starts or stops dshd on the host where it runs. dshctl sends it to the standard
 * input of `dshexec --probe`, so it also works where another version of dsh is installed, and the cluster
 * key never appears in a command line. On failure, it prints one line and exits with status 1.
 */
import { RESPONSE_PREFIX, type ServiceRequest, type ServiceResponse } from './protocol.ts';
import { startSystemDaemon, stopSystemDaemon } from './system-daemon.ts';
import { inspect } from './inspect.ts';
import { startUserDaemon, stopUserCluster } from './user-daemon.ts';

/** dshctl defines this variable before the program text. */
declare const dshServiceRequest: ServiceRequest;

try {
  const response = await handle(dshServiceRequest);
  process.stdout.write(`\n${RESPONSE_PREFIX}${JSON.stringify(response)}\n`);
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  process.exitCode = 1;
}

async function handle(request: ServiceRequest): Promise<ServiceResponse> {
  const isRoot = process.getuid!() === 0;
  process.umask(0o022);
  switch (request.op) {
    case 'start':
      return { summary: isRoot ? startSystemDaemon(request) : await startUserDaemon(request) };
    case 'inspect':
      return inspect(request);
    case 'stop':
      await (isRoot ? stopSystemDaemon() : stopUserCluster());
      return {};
  }
}
