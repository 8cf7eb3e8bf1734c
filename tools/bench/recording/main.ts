/** Records the terminal session that the README shows, as docs/images/recording.svg. */
import { writeFileSync } from 'node:fs';
import { projectDirectory } from '../../lab/project-paths.ts';
import { cleanUpOnSignal } from '../../lab/signal-cleanup.ts';
import { createProgram, formatExamples } from '../../../src/cli/program.ts';
import { createContext } from '../context.ts';
import { renderAnimation } from './svg-animation.ts';
import { recordSession } from './session.ts';

const TITLE = 'The same build on one simulated node and on five, sped up';
/** The maximum size of the image. A larger one would make the README slow to load. */
const BYTES_MAX = 150_000;

const program = createProgram('record')
  .description('Record a build on one node and on five as docs/images/recording.svg. Needs root.')
  .option('--quick', 'record a shorter session as build/recording.svg')
  .addHelpText(
    'after',
    formatExamples([
      'Check that recording works',
      'node tools/bench/recording/bootstrap.mjs --quick',
    ]),
  )
  .action(({ quick = false }) => record(quick));

async function record(isQuick: boolean): Promise<void> {
  const context = createContext({ isQuick }, []);
  const cleanup = cleanUpOnSignal(context.close);
  try {
    const svg = renderAnimation(TITLE, await recordSession(context));
    const file = `${projectDirectory}/${isQuick ? 'build' : 'docs/images'}/recording.svg`;
    writeFileSync(file, svg);
    const bytes = Buffer.byteLength(svg);
    if (bytes > BYTES_MAX) {
      throw new Error(`${file} has ${bytes} bytes, but the limit is ${BYTES_MAX}`);
    }
    context.log(`${file} has ${bytes} bytes`);
  } finally {
    await cleanup.finish();
  }
}

try {
  await program.parseAsync();
} catch (error) {
  process.stderr.write(`record: ${(error as Error).message}\n`);
  process.exitCode = 1;
}
