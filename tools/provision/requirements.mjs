/** Names everything that `npm run provision` can install. Tests use the same names as tags. */
import { condaNames } from './conda-environments.mjs';
import { testPackages } from './debian-packages.mjs';
import {
  ensureApplicationRoot,
  ensureDefaultRoot,
  ensureMinbaseRoot,
  ensureOtherRoot,
  ensureUutilsRoot,
  ensureWorkloadRoot,
} from './debian-root.mjs';
import { sourceNames } from './debian-sources.mjs';

/** For each root filesystem, a function that creates it and resolves to whether it exists. */
export const rootFilesystems = {
  'debian-root': ensureDefaultRoot,
  'other-debian-root': ensureOtherRoot,
  'minbase-root': ensureMinbaseRoot,
  'uutils-root': ensureUutilsRoot,
  'workload-root': ensureWorkloadRoot,
  'application-root': ensureApplicationRoot,
};

/** The names of all Debian packages, sources, conda environments and images that tests use. */
export const installableNames = [
  ...testPackages.map(({ name }) => name),
  ...sourceNames.map((name) => `source:${name}`),
  ...condaNames.map((name) => `conda:${name}`),
  ...Object.keys(rootFilesystems),
  'vm-image',
];
