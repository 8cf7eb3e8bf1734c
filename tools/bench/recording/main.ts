/** `npm run record`: writes docs/recording.svg, which shows the README's readers a session. */
import { writeFileSync } from 'node:fs';
import { projectDirectory } from '../../lab/project-paths.ts';
import { cleanUpOnSignal } from '../../lab/signal-cleanup.ts';
import { createProgram, formatExamples } from '../../../src/cli/program.ts';
import { openSetting } from '../context.ts';
import { drawFilm } from './svg-animation.ts';
import { recordSession } from './session.ts';

const TITLE = 'The same build on one simulated node and on five, sped up';
/** A page with a larger picture loads slowly. */
const BYTES_MAX = 150_000;

const program = createProgram('record')
  .description('Record a build on one node and on five as docs/recording.svg. Needs root.')
  .option('--quick', 'record a shorter session as build/recording.svg')
  .addHelpText('after', formatExamples(['Check that recording works', 'npm run record -- --quick']))
  .action(({ quick = false }) => record(quick));

async function record(isQuick: boolean): Promise<void> {
  const setting = openSetting({ isQuick, minutes: undefined }, []);
  const cleanUp = cleanUpOnSignal(setting.close);
  try {
    const picture = drawFilm(TITLE, await recordSession(setting));
    const file = `${projectDirectory}/${isQuick ? 'build' : 'docs'}/recording.svg`;
    writeFileSync(file, picture);
    const bytes = Buffer.byteLength(picture);
    if (bytes > BYTES_MAX) throw new Error(`${file} has ${bytes} bytes, expected ${BYTES_MAX}`);
    setting.say(`${file} has ${bytes} bytes`);
  } finally {
    await cleanUp.finish();
  }
}

try {
  await program.parseAsync();
} catch (error) {
  process.stderr.write(`record: ${(error as Error).message}\n`);
  process.exitCode = 1;
}
