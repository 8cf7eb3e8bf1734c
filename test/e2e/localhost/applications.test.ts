/** Runs real applications that use `localhost`. The files in `applications` share one lab. */
import { describe } from 'vitest';
import { applicationLabTags, useApplicationLab } from '../../fixtures/application-lab.ts';
import { defineDatabaseTests } from './applications/databases.ts';
import { defineWebServerTests } from './applications/web-servers.ts';
import { defineWorkaroundTests } from './applications/workarounds.ts';

describe('real applications', { tags: applicationLabTags }, () => {
  const lab = useApplicationLab();
  describe('databases', () => defineDatabaseTests(lab));
  describe('web servers', { tags: ['chromium'] }, () => defineWebServerTests(lab));
  describe('workarounds', () => defineWorkaroundTests(lab));
});
