/** Provides the command-line definitions of all programs to the CLI tests. */
import { describeCommand } from '../../../src/cli/command-spec.ts';
import { createDshClassic } from '../../../src/cli/programs/dsh-classic.ts';
import { createDsh } from '../../../src/cli/programs/dsh.ts';
import { createDshd } from '../../../src/cli/programs/dshd.ts';
import { createDshexec } from '../../../src/cli/programs/dshexec.ts';
import { createDshctl } from '../../../src/dshctl/program.ts';

/** The definition of the client. */
export const dsh = describeCommand(createDsh());
/** The definition of the administration tool, with its subcommands. */
export const dshctl = describeCommand(createDshctl());
/** The definition of the daemon. */
export const dshd = describeCommand(createDshd().dshd);
/** The definition of the 1998-compatible client. */
export const dshClassic = describeCommand(createDshClassic());
/** The definition of dshexec, which ssh starts on a remote node. */
export const dshexec = describeCommand(createDshexec());

/** All programs. */
export const programs = [dsh, dshctl, dshd, dshClassic, dshexec];
