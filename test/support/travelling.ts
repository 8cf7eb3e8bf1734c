/** Hosts of which only h1 has the files in a directory; the others have an empty one of that name. */
import { mkdtempSync, rmSync } from 'node:fs';
import { afterAll, beforeAll, expect } from 'vitest';
import type { CommandResult } from '../../lab/command.ts';
import { type NetnsLab, startNetnsLab } from '../../lab/netns.ts';

export interface Travelling {
  /** The directory. */
  place(): string;
  lab(): NetnsLab;
  /** Runs a line of bash on h1, in the directory. */
  run(line: string): Promise<CommandResult>;
  /** The same; returns what it printed. It must succeed without a complaint. */
  read(line: string): Promise<string>;
}

export const travellingNeeds = ['root', 'namespaces', 'iproute2', 'openssh-server'];

/** A test ends sooner. */
const DEADLINE_MS = 3_600_000;

/** The hosts exist while the tests of this `describe` run. */
export function prepareTravelling(): Travelling {
  let place: string;
  let lab: NetnsLab;

  beforeAll(async () => {
    place = mkdtempSync('/var/tmp/dsh-travel-');
    lab = await startNetnsLab({ hosts: 3 });
    const mount = `mount --make-rprivate /; mount -t tmpfs none ${place}`;
    expect(await lab.runFrom('h1', ['sh', '-c', mount])).toMatchObject({ status: 0, stderr: '' });
  });
  afterAll(async () => {
    await lab.close();
    rmSync(place, { recursive: true });
  });

  function run(line: string): Promise<CommandResult> {
    const words = ['bash', '-c', `cd ${place}; ${line}`];
    return lab.runFrom('h1', words, { deadlineMs: DEADLINE_MS });
  }

  return {
    place: () => place,
    lab: () => lab,
    run,
    async read(line) {
      const { status, stdout, stderr } = await run(line);
      expect({ status, stderr }, stdout).toEqual({ status: 0, stderr: '' });
      return stdout;
    },
  };
}
