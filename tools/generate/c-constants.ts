/** Generates the numbers, names and lists that the C programs share with TypeScript. */
import { JOB_REQUEST_BYTES_MAX, RESET_KEY, SIGNAL_KEY } from '../../src/core/wire/job-service.ts';
import { buildEventTypes, localReasons } from '../../src/core/wire/build-log.ts';
import { requestVariablePrefixes, requestVariables } from '../../src/core/wire/request.ts';
import { networkFilesystemTypes } from '../../src/os/mounts/mount-table.ts';
import { DURATION_MS_MAX, SIZE_BYTES_MIN } from '../../src/core/text/quantity.ts';
import { CPUS_MAX, MILLICPUS_PER_CPU } from '../../src/core/wire/constraints.ts';
import { GPUS_MAX } from '../../src/core/wire/gpu-list.ts';
import { TUNNEL_SUFFIX } from '../../src/core/wire/tunnel.ts';
import { driverDirectories, driverPrefixes } from '../../src/core/gpu-driver-files.ts';
import * as names from '../../src/core/names.ts';
import { exitStatuses } from '../../src/core/outcome.ts';
import { sessionVariables } from '../../src/core/session-variables.ts';
import { programDirectories, systemDirectories } from '../../src/core/system-directories.ts';
import {
  controlNames,
  deniedActions,
  eventKinds,
  ruleKinds,
  USED_PATHS_MAX,
} from '../../src/core/wire/file-server.ts';
import {
  mountObstacles,
  NOT_INSTALLED_KEYWORD,
  OBSTACLE_SEPARATOR,
} from '../../src/core/wire/forwarding-error.ts';
import { formatEnum, formatHeaderFile, formatList, formatStrings } from './c-syntax.ts';
import { AGENT_SOCKET_DESCRIPTOR_MIN, AGENT_SOCKET_NAME } from '../../src/core/wire/frame.ts';

/** Returns the contents of `native/common/constants.generated.h`. */
export function formatConstants(): string {
  return formatHeaderFile(
    'DSH_CONSTANTS_GENERATED_H',
    '#include <stddef.h>',
    '/* tools/generate/c-constants.ts leads to the description of each definition. */',
    formatEnum(exitStatuses, '', 'EXIT_'),
    formatEnum({ CPUS_MAX, MILLICPUS_PER_CPU, GPUS_MAX, DURATION_MS_MAX, SIZE_BYTES_MIN }),
    formatEnum({ AGENT_SOCKET_DESCRIPTOR_MIN, JOB_REQUEST_BYTES_MAX }),
    formatStrings({
      AGENT_SOCKET_NAME,
      ...names,
      TUNNEL_SUFFIX,
      OBSTACLE_SEPARATOR,
      JOB_SIGNAL_KEY: SIGNAL_KEY,
      JOB_RESET_KEY: RESET_KEY,
    }),
    formatKeywords([...mountObstacles.keys(), NOT_INSTALLED_KEYWORD], 'OBSTACLE_'),
    formatKeywords(buildEventTypes, 'BUILD_EVENT_'),
    formatKeywords(localReasons, 'LOCAL_REASON_'),
    `static const char *const network_filesystem_types[] = ${formatList(networkFilesystemTypes)};`,
    `static const char *const system_directories[] = ${formatList(systemDirectories)};`,
    `static const char *const program_directories[] = ${formatList(programDirectories)};`,
    `static const char *const driver_directories[] = ${formatList(driverDirectories)};`,
    `static const char *const driver_prefixes[] = ${formatList(driverPrefixes)};`,
    `static const char *const request_variable_prefixes[] = ${formatList(requestVariablePrefixes)};`,
    `static char *const request_variables[] = ${formatList(requestVariables)};`,
    `static char *const session_variables[] = ${formatList(sessionVariables)};`,
  );
}

/** Returns the contents of `native/fs/server/protocol/control.generated.h`. */
export function formatControlProtocol(): string {
  return formatHeaderFile(
    'DSH_CONTROL_GENERATED_H',
    '/* src/core/wire/file-server.ts describes these definitions. */',
    formatKeywords(controlNames, 'CONTROL_'),
    formatKeywords(eventKinds, 'EVENT_'),
    formatKeywords(ruleKinds, 'RULE_NAME_'),
    formatKeywords(deniedActions, 'ACTION_'),
    formatEnum({ USED_PATHS_MAX }),
  );
}

function formatKeywords(words: readonly string[], prefix: string): string {
  return formatStrings(Object.fromEntries(words.map((word) => [word, word])), prefix);
}
