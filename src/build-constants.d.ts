/** The constants that the build defines. */

/** The version in package.json. */
declare const DSH_VERSION: string;
