/** `npm run record`: writes docs/recording.svg, which shows the README's readers a session. */
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { projectDirectory } from '../../lab/project.ts';
import { cleanUpOnSignal } from '../../lab/signals.ts';
import { openSetting } from '../setting.ts';
import { drawFilm } from './film.ts';
import { recordSession } from './session.ts';

const TITLE = 'The same build on one simulated node and on five, sped up';
/** A page with a larger picture loads slowly. */
const BYTES_MAX = 150_000;

async function main(words: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...words],
    options: { quick: { type: 'boolean', default: false } },
  });
  const setting = openSetting({ isQuick: values.quick, minutes: undefined }, []);
  const cleanUp = cleanUpOnSignal(setting.close);
  try {
    const picture = drawFilm(TITLE, await recordSession(setting));
    const file = `${projectDirectory}/${values.quick ? 'build' : 'docs'}/recording.svg`;
    writeFileSync(file, picture);
    const bytes = Buffer.byteLength(picture);
    if (bytes > BYTES_MAX) throw new Error(`${file} has ${bytes} bytes, expected ${BYTES_MAX}`);
    setting.say(`${file} has ${bytes} bytes`);
  } finally {
    await cleanUp.finish();
  }
}

try {
  await main(process.argv.slice(2));
} catch (error) {
  process.stderr.write(`record: ${(error as Error).message}\n`);
  process.exitCode = 1;
}
