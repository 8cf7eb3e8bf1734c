/** Tests the ordering of frames behind write barriers, under random interleavings. */
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { orderAfterWrites } from '../../../../src/agent/transport/write-barriers.ts';

const step = fc.tuple(fc.constantFrom('write', 'print', 'perform'), fc.nat(2));

test("each message arrives once, in order, and after its command's earlier writes", async () => {
  await fc.assert(
    fc.property(fc.array(step, { size: 'medium' }), async (steps) => {
      const commands = [0, 1, 2].map(() => ({
        written: 0,
        performed: 0,
        perform: () => {},
        sent: [] as number[],
        received: [] as number[],
      }));
      const deliver = orderAfterWrites(
        (id, sequence) =>
          new Promise((resolve) => {
            commands[id]!.perform = () => {
              commands[id]!.performed = sequence;
              resolve(sequence);
            };
          }),
        (id, frame) => {
          const { performed, received } = commands[id]!;
          received.push(frame.type === 'clock' && frame.timeMs <= performed ? frame.timeMs : -1);
        },
      );
      const rest = [0, 1, 2, 0, 1, 2].map((id) => ['perform', id] as const);
      for (const [action, id] of [...steps, ...rest]) {
        const command = commands[id]!;
        if (action === 'perform') {
          await setImmediate(command.perform());
        } else if (action === 'write') {
          command.written += 1;
          deliver(id, { type: 'write-barrier', commandId: id, sequence: command.written });
        } else {
          command.sent.push(command.written);
          deliver(id, { type: 'clock', timeMs: command.written });
        }
      }
      for (const { sent, received } of commands) expect(received).toEqual(sent);
    }),
  );
});

test('a killed command ends although its write never completes', () => {
  const types: string[] = [];
  const deliver = orderAfterWrites(
    () => new Promise(() => {}),
    (_, { type }) => types.push(type),
  );
  deliver(1, { type: 'write-barrier', commandId: 1, sequence: 1 });
  deliver(1, { type: 'data', stream: 1, bytes: Buffer.from('a') });
  expect(types).toEqual([]);
  deliver(1, { type: 'signaled', signal: 9 });
  expect(types).toEqual(['data', 'signaled']);
});
