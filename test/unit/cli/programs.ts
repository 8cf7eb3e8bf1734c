/** The definitions of all programs that have their own command line. */
import { vi } from 'vitest';
import { describeCommand } from '../../../src/cli/command-spec.ts';
import { createDshClassic } from '../../../src/cli/programs/dsh-classic.ts';
import { createDsh } from '../../../src/cli/programs/dsh.ts';
import { createDshd } from '../../../src/cli/programs/dshd.ts';
import { createDshexec } from '../../../src/cli/programs/dshexec.ts';
import { createDshctl } from '../../../src/dshctl/program.ts';

// The build defines it. Nothing that is generated contains the version.
vi.stubGlobal('DSH_VERSION', '');

export const dsh = describeCommand(createDsh());
export const dshctl = describeCommand(createDshctl());
export const dshd = describeCommand(createDshd().dshd);
export const dshClassic = describeCommand(createDshClassic());
export const dshexec = describeCommand(createDshexec());

export const programs = [dsh, dshctl, dshd, dshClassic, dshexec];
