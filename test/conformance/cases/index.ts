/** Collects all conformance cases. */
import type { Case } from '../case.ts';
import { argumentCases } from './arguments.ts';
import { attributeCases } from './attributes.ts';
import { backgroundCases } from './background.ts';
import { fatalSignalCases } from './fatal-signals.ts';
import { directoryCases } from './directory.ts';
import { environmentCases } from './environment.ts';
import { exitStatusCases } from './exit-statuses.ts';
import { fileCases } from './files.ts';
import { inputCases } from './input.ts';
import { outputCases } from './output.ts';
import { programCases } from './programs.ts';
import { nestingCases } from './nesting.ts';
import { shellCases } from './shell.ts';
import { signalCases } from './signals.ts';
import { timeLimitCases } from './time-limits.ts';

/** The cases by category. Each category becomes a `describe` block. */
export const categories: Readonly<Record<string, readonly Case[]>> = {
  arguments: argumentCases,
  environment: environmentCases,
  directory: directoryCases,
  'process attributes': attributeCases,
  programs: programCases,
  input: inputCases,
  output: outputCases,
  'exit statuses': exitStatusCases,
  'fatal signals': fatalSignalCases,
  'signal forwarding': signalCases,
  'background processes': backgroundCases,
  'time limits': timeLimitCases,
  shell: shellCases,
  files: fileCases,
  'nested dsh': nestingCases,
};

/** The cases of all categories. */
export const cases: readonly Case[] = Object.values(categories).flat();
