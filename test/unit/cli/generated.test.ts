/**
 * Checks that the files generated from the command-line and protocol definitions are up to date.
 * `npm run generate` updates them.
 */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { formatApiDefinitions } from '../../../tools/generate/api-definitions.ts';
import { formatConstants, formatControlProtocol } from '../../../tools/generate/c-constants.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { formatFieldDecoder, formatFieldEncoders } from '../../../tools/generate/c-fields.ts';
import { formatFrames } from '../../../tools/generate/c-frames.ts';
import {
  formatClientHelpHeader,
  formatHelpHeader,
  formatOptionTable,
} from '../../../tools/generate/c-headers.ts';
import { updateManual } from '../../../tools/generate/manual.ts';
import { formatCompletion } from '../../../src/cli/completion/script.ts';
import { commandFields } from '../../../src/core/wire/command.ts';
import { jobResponseFields } from '../../../src/core/wire/job-frames.ts';
import { dsh, dshClassic, dshctl, dshd, dshexec } from './programs.ts';

const generators: Readonly<Record<string, (current: string) => string>> = {
  'native/client/options/option-table.generated.h': () => formatOptionTable(dsh),
  'native/client/options/help.generated.h': () => formatClientHelpHeader(dsh),
  'native/runner/help.generated.h': () => formatHelpHeader(dshexec),
  'native/common/constants.generated.h': formatConstants,
  'native/fs/server/protocol/control.generated.h': formatControlProtocol,
  'native/common/fields.generated.h': formatFieldEncoders,
  'native/common/frames.generated.h': formatFrames,
  'native/runner/command/command.generated.h': () => formatFieldDecoder('command', commandFields),
  'native/common/job-response.generated.h': () =>
    formatFieldDecoder('jobResponse', jobResponseFields),
  'src/api/definitions.generated.ts': () => formatApiDefinitions(dsh),
  'man/dsh.1': (page) => updateManual(page, dsh),
  'man/dshctl.1': (page) => updateManual(page, dshctl),
  'man/dshd.8': (page) => updateManual(page, dshd),
  'man/dsh-classic.1': (page) => updateManual(page, dshClassic),
  'man/dshexec.1': (page) => updateManual(page, dshexec),
  'packaging/completion/bash': () => formatCompletion('bash', dshctl.definition),
  'packaging/completion/zsh': () => formatCompletion('zsh', dshctl.definition),
  'packaging/completion/fish': () => formatCompletion('fish', dshctl.definition),
};

test.each(Object.entries(generators))(
  '%s is up to date (npm run generate)',
  async (name, generate) => {
    const path = `${projectDirectory}/${name}`;
    await expect(generate(readFileSync(path, 'utf8'))).toMatchFileSnapshot(path);
  },
);
