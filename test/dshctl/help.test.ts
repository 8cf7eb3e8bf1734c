import type { CommandUnknownOpts } from '@commander-js/extra-typings';
import { expect, test, vi } from 'vitest';
import { commandPath } from '../../src/cli/program.ts';
import { createDshctl } from '../../src/dshctl/program.ts';

vi.stubGlobal('DSH_VERSION', '0.0.0');

function listCommands(command: CommandUnknownOpts): CommandUnknownOpts[] {
  return [command, ...command.commands.flatMap(listCommands)];
}

test.each(listCommands(createDshctl()).map((command) => [commandPath(command), command] as const))(
  '%s --help fits 80 columns and ends with examples',
  (_path, command) => {
    let text = '';
    command.configureOutput({ writeOut: (part) => (text += part) }).outputHelp();
    expect(text.split('\n').filter((line) => line.length > 80)).toEqual([]);
    expect(text).toMatch(/\nExamples:\n(( {2}.*)?\n)+$/);
  },
);
