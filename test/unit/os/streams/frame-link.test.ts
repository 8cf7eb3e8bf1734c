/** Tests framed connections over real sockets. */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { DATA_BYTES_MAX } from '../../../../src/core/wire/frame.ts';
import { createFrameLink } from '../../../../src/os/streams/frame-link.ts';

test('the frames of a backlog stay intact and in order', async () => {
  const sent = Array.from({ length: 40 }, (_, index) => randomBytes(DATA_BYTES_MAX >> (index % 9)));
  const received: Uint8Array[] = [];
  const { stdin, stdout } = spawn('dd', ['bs=1M', 'iflag=fullblock']);
  await new Promise((onClose) => {
    const link = createFrameLink(stdout, stdin, {
      onFrame: (_, frame) => {
        if (frame.type === 'data') received.push(frame.bytes);
      },
      onClose,
    });
    for (const bytes of sent) link.send(1, { type: 'data', stream: 1, bytes });
    link.end();
  });
  expect(Buffer.concat(received).equals(Buffer.concat(sent))).toBe(true);
});
