/** Starts the job service for a handover, with a store that lasts as long as the snapshot. */
import { dirname } from 'node:path';
import {
  jobFiles,
  startJobService,
  stopJobService,
} from '../../clients/jobs/job-service-startup.ts';
import {
  addAliases,
  findJobHome,
  formatJobHome,
  JOB_HOME_VARIABLE,
} from '../../installation/job-home.ts';
import { privatePaths } from '../../installation/private-directory.ts';
import { readLink } from '../../os/read-files.ts';

/**
 * Starts the job service. In a container, it is restarted if its store has yet to move to the volume.
 *
 * @param dataHome Where the snapshot goes, or an empty string for the default.
 * @param node This host's name in the caller's job IDs.
 * @throws If a restart would erase the job's log and outcome, but not its snapshot.
 */
export async function prepareJobStore(dataHome: string, node: string): Promise<void> {
  process.env[JOB_HOME_VARIABLE] = dataHome && formatJobHome(dataHome, node);
  const home = dataHome && findJobHome();
  if (home && !readDatabaseLink()) await stopJobService();
  await startJobService();
  if (!home) return;

  const database = readDatabaseLink();
  if (!database) {
    throw new Error(
      `a restart would erase the job's log, because ${privatePaths.jobs()} has jobs that cannot move to ${dataHome}; let them finish, or else save their logs and delete that directory`,
    );
  }
  addAliases(dirname(database), home);
}

function readDatabaseLink(): string | undefined {
  return readLink(`${privatePaths.jobs()}/${jobFiles.database}`);
}
