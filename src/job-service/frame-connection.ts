/** Serves the frames of `dsh --detach` or of a supervisor (`core/wire/job-frames.ts`). */
import type { Socket } from 'node:net';
import type { Result } from '../core/result.ts';
import { encodeFields } from '../core/wire/field-list.ts';
import type { Frame } from '../core/wire/frame.ts';
import { decodeJobReport, type JobResponse, jobResponseFields } from '../core/wire/job-frames.ts';
import { decodeRequest } from '../core/wire/request.ts';
import { createFrameLink } from '../os/streams/frame-link.ts';
import { describeRejection, serveJobChannel } from './connection.ts';
import { submitDetachedJob } from './detach.ts';
import { logIfServiceBug } from './error-log.ts';
import type { Service } from './service-state.ts';
import { handleReport } from './supervision.ts';

/** Handles each frame on `client` until it closes. */
export function serveFrames(service: Service, client: Socket): void {
  async function serve(job: number, frame: Frame): Promise<void> {
    const response = await handleFrame(service, client, frame).catch((error: unknown) => {
      logIfServiceBug(error);
      return describeRejection(error);
    });
    if (response) {
      link.send(job, { type: 'job-response', fields: encodeFields(jobResponseFields, response) });
    }
  }

  const link = createFrameLink(client, client, {
    onFrame: (job, frame) => void serve(job, frame),
    onClose() {},
  });
}

async function handleFrame(
  service: Service,
  client: Socket,
  frame: Frame,
): Promise<JobResponse | undefined> {
  if (frame.type === 'request') {
    return submitDetachedJob(service, client, unwrap(decodeRequest(frame.fields)));
  }
  if (frame.type !== 'job-report') return undefined;
  const report = unwrap(decodeJobReport(frame.fields));
  if (report.channel.length > 0 && !report.result) serveJobChannel(service, report);
  return handleReport(service, client, report);
}

function unwrap<T>(decoded: Result<T>): T {
  if (!decoded.ok) throw new Error(`invalid request to the job service: ${decoded.reason}`);
  return decoded.value;
}
