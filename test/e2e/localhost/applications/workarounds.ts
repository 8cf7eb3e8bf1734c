/**
 * Runs the documented workarounds for programs that assume one machine. Those for Vite and Jupyter
 * are in `web-servers.ts`.
 */
import { expect, test } from 'vitest';
import { condaPrefix } from '../../../../tools/provision/conda-environments.mjs';
import type { ApplicationLab } from '../../../fixtures/application-lab.ts';
import { attachDirectory } from '../../../../tools/lab/attach-directory.ts';
import { readDocSection } from '../../../fixtures/doc-section.ts';

/** Defines the tests. */
export function defineWorkaroundTests(lab: ApplicationLab): void {
  test('a local watcher restarts a remote server on the same port', async () => {
    await lab.write('server.js', server);
    await lab.start(readRecipes('mount', 'File watchers')[1]!);
    const request = 'cat </dev/tcp/127.0.0.1/3000';
    await lab.waitForOutput(/first/);
    expect(await lab.run(request)).toMatch(/^first (curie|hubble|kepler)$/);
    await lab.run('sed -i s/first/second/ server.js');
    await lab.waitForOutput(/second/);
    expect(await lab.run(request)).toMatch(/^second (curie|hubble|kepler)$/);
  });

  test('mktemp separates commands that have the same process ID', async () => {
    async function runOnTwoNodes(assignment: string): Promise<string> {
      await lab.write('job.sh', `${assignment}; hostname >$part; echo $part`);
      return lab.run(`cat $(for node in curie kepler; do
        dsh -H $node unshare --map-current-user --pid --fork sh job.sh; done)`);
    }
    expect(await runOnTwoNodes('part=/tmp/part.$$')).toBe('kepler\nkepler');
    expect(await runOnTwoNodes('part=$(mktemp)')).toBe('curie\nkepler');
  });

  test('flock excludes every other node', async () => {
    await lab.write('job.sh', '#!/bin/sh\ntouch started; until [ -e stop ]; do sleep 0.1; done');
    const statuses = await lab.run(`dsh flock job.lock ./job.sh & wait_for test -e started
      try() { for on in '' 'dsh -H '{curie,kepler}; do $on flock -n job.lock echo free || echo held; done; }
      try | xargs; touch stop; wait $!; try | xargs`);
    expect(statuses).toBe('held held held\nfree free free');
  });

  test('time measures the command only if it runs under dsh', async () => {
    await lab.write('simulate', '#!/usr/bin/python3\ndata = b"a" * (100 << 20)');
    const measureKibibytes = async (command: string) =>
      Number(/Maximum resident set size \(kbytes\): (\d+)/.exec(await lab.run(command))![1]);
    expect(await measureKibibytes('dsh time -v ./simulate')).toBeGreaterThan(100 << 10);
    expect(await measureKibibytes('command time -v dsh ./simulate')).toBeLessThan(100 << 10);
  });

  test('Gradle builds on a node during a local build', {
    tags: ['conda:gradle'],
  }, async () => {
    const prefix = condaPrefix('gradle');
    attachDirectory(lab.hosts.lab.host('newton'), prefix, prefix);
    const activate = `export PATH=$PATH:${prefix}/bin JAVA_HOME=${prefix}/lib/jvm`;
    await lab.run('mkdir a b; touch {a,b}/settings.gradle');
    await lab.write(
      'a/build.gradle',
      gradleTask('println "started"; Thread.currentThread().join()'),
    );
    await lab.write('b/build.gradle', gradleTask('println "on " + "hostname".execute().text'));
    await lab.start(`${activate}; cd a; gradle build`);
    await lab.waitForOutput(/^started/m);
    const output = await lab.run(`${activate}; cd b; ${readRecipes('builds', 'Gradle')[0]}`);
    expect(output).toMatch(/^on (curie|hubble|kepler)$/m);
  });
}

/** Returns the code blocks of one section of the manual. */
export function readRecipes(page: string, heading: string): readonly string[] {
  return readDocSection(`docs/${page}.md`, heading).blocks.map((block) => block.trim());
}

const server = `const text = 'first ' + require('os').hostname();
require('net').createServer((client) => client.end(text)).listen(3000, () => console.log(text));`;

function gradleTask(action: string): string {
  return `tasks.register("build") { doLast { ${action} } }`;
}
