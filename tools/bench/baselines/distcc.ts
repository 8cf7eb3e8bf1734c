/** Starts distcc in a lab (a simulated cluster) with network namespaces. h1 is the client. */
import type { Lab } from '../../lab/cluster.ts';
import { runOn } from '../bench-lab.ts';
import type { Contender, Mode } from '../builds/contender.ts';

/** Starts distcc, and returns it as a contender for the build benchmarks. */
export async function startDistccContender(lab: Lab): Promise<Contender> {
  await startDistcc(lab);
  const nodes = lab.hosts.slice(1);
  const createMake =
    ({ localhost = '', options = '', program = 'make' }): Mode['make'] =>
    (compiler, jobs) => {
      // With a fixed number of slots, a higher -j would change nothing.
      const slots = Math.ceil(jobs / nodes.length);
      const hosts = nodes.map(({ address }) => `${address}/${slots}${options}`).join(' ');
      return `DISTCC_HOSTS='${localhost} ${hosts}' ${program} CC='distcc ${compiler}'`;
    };
  return {
    name: 'distcc',
    modes: [
      { make: createMake({}) },
      { note: 'with localhost', make: createMake({ localhost: 'localhost/1' }) },
      { note: 'pump mode', make: createMake({ options: ',cpp,lzo', program: 'distcc-pump make' }) },
    ],
  };
}

/** Starts a distccd on every host but h1. The client's host list limits the number of jobs. */
async function startDistcc(lab: Lab): Promise<void> {
  // It is safe to allow any command: only the lab's hosts can reach this network.
  const options = '--daemon --allow 10.77.0.0/24 --enable-tcp-insecure --jobs 8 --nice 0';
  for (const { name } of lab.hosts.slice(1)) {
    // distccd switches to another user, who may not be able to write to the current TMPDIR.
    await runOn(lab, name, ['sh', '-c', `TMPDIR=/tmp distccd ${options} >/dev/null 2>&1`]);
  }
}
