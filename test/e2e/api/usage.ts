/** Type tests, which are compiled against both the source and the built declarations. */
import { DshError, listNodes, type Policy, run, submit, wait } from '../../../src/api/index.ts';

(await run('make', ['all'], { host: ['h2'], timeout: '1m', mount: false })).stdout satisfies string;
await run('cat', [], { input: process.stdin, stdout: process.stdout, gpus: undefined });
(await wait(await submit('make', [], { array: '1-3' })))[0]!.exitCode satisfies number;
(await listNodes())[0]!.gpus?.[0]?.model satisfies string | undefined;
await run('make').catch((error: unknown) => error instanceof DshError && error.kind === 'lost');
({ cost: ({ load }, { cpus }) => load + cpus }) satisfies Policy;

// @ts-expect-error There is no such option.
await run('make', [], { hots: 'h2' });
// @ts-expect-error There is no such choice.
await run('make', [], { fallback: 'remote' });
// @ts-expect-error Only a job can be an array.
await run('make', [], { array: '1-3' });
// @ts-expect-error A job has no input.
await submit('make', [], { input: '' });
// @ts-expect-error A load is a number.
(await listNodes())[0]!.load satisfies string;
// @ts-expect-error A cost is a number.
({ cost: ({ name }) => name }) satisfies Policy;
