/** Writes a REQUEST as the client does (`native/client/request.c`). */
import { type Request, requestTags as tags } from '../../src/core/wire/request.ts';
import { encodeFields, type Field } from '../../src/core/wire/field-list.ts';

export function encodeRequest(request: Request): Uint8Array {
  const { wait } = request;
  const repeated = (tag: number, values: readonly string[]): Field[] =>
    values.map((value) => [tag, value]);
  return encodeFields([
    [tags.command, request.command],
    ...repeated(tags.only, request.only),
    ...repeated(tags.exclude, request.exclude),
    [tags.cpus, request.cpus],
    [tags.memoryBytes, request.memoryBytes],
    [tags.session, request.session],
    [tags.verbosity, request.verbosity],
    [tags.requireCluster, request.requireCluster ? 1 : 0],
    [tags.remoteShell, request.remoteShell],
    [tags.retries, request.retries],
    ...repeated(tags.shellVariable, request.shellVariables),
    [tags.callerPid, request.callerPid],
    [tags.realDirectory, request.directory],
    ...repeated(tags.nodeDirectory, request.nodeDirectories),
    [tags.usesNodeSystem, request.usesNodeSystem ? 1 : undefined],
    [tags.mayRunHere, request.mayRunHere ? 1 : undefined],
    [tags.isUnderMake, request.isUnderMake ? 1 : undefined],
    [tags.isLine, request.isLine ? 1 : undefined],
    [tags.gpus, wait?.gpus],
    [tags.gpuMemoryBytes, wait?.gpuMemoryBytes],
    [tags.waitMs, wait && (wait.limitMs ?? 0)],
    [tags.isIndependent, request.isIndependent ? 1 : undefined],
  ]);
}
