/** Runs web servers on a node, and opens the URLs that they print in a browser on the caller. */
import { expect, test } from 'vitest';
import { projectDirectory } from '../../../../tools/lab/project-paths.ts';
import type { ApplicationLab } from '../../../fixtures/application-lab.ts';
import { attachDirectory } from '../../../../tools/lab/attach-directory.ts';
import { readDocSection } from '../../../fixtures/doc-section.ts';
import { readRecipes } from './workarounds.ts';

const notebook = {
  nbformat: 4,
  nbformat_minor: 4,
  metadata: { kernelspec: { name: 'python3', display_name: 'Python 3' } },
  cells: [],
};

/** Defines the tests. */
export function defineWebServerTests(lab: ApplicationLab): void {
  test('Jupyter runs a cell on the node, and is listed only on that node', async () => {
    const list = 'dsh -H kepler jupyter notebook list';
    await lab.write('a.ipynb', JSON.stringify(notebook));
    await lab.start('dsh -H kepler jupyter notebook --no-browser');
    const files = await lab.openInBrowser(await lab.waitForOutput(/http:\/\/localhost:\S+/));
    const [page] = await Promise.all([
      files.waitForEvent('popup'),
      files.getByText('a.ipynb').first().click(),
    ]);
    await page.locator('.kernel_idle_icon').waitFor();
    await page.locator('.code_cell .CodeMirror').click();
    await page.keyboard.insertText('import socket; print(socket.gethostname(), 6 * 7)');
    await page.keyboard.press('Shift+Enter');
    expect(await page.locator('.output_stdout').textContent()).toBe('kepler 42\n');
    await page.keyboard.press('Control+s');
    await lab.run("wait_for grep -q 'kepler 42' a.ipynb");

    expect(await lab.run(list)).toContain('http://localhost:8888/');
    // Jupyter deletes the record, unless a local process happens to have the server's process ID.
    const { pid } = JSON.parse(await lab.run(`${list} --json`)) as { pid: number };
    const local = await lab.run(
      `kill -0 ${pid} 2>/dev/null && echo taken || jupyter notebook list`,
    );
    if (local.trim() !== 'taken') expect(await lab.run(list)).not.toContain('http:');
  });

  test('Jupyter moves to the next port if a local Jupyter is running', async () => {
    await lab.run('rm -rf ~/.local/share/jupyter; touch notes.txt');
    await lab.start('jupyter notebook --no-browser &>local.log');
    await lab.run('wait_for grep -qs localhost:8888 local.log');
    await lab.start('dsh jupyter notebook --no-browser');
    const url = await lab.waitForOutput(/http:\/\/localhost:\S+/);
    expect(new URL(url).port).toBe('8889');
    await (await lab.openInBrowser(url)).getByText('notes.txt').waitFor();
  });

  test("the tutorial's server lists the caller's directory", async () => {
    const { spans } = readDocSection('docs/tutorial.md', 'Run a remote command');
    await lab.write('notes.txt', '');
    await lab.start(`PYTHONUNBUFFERED=1 ${spans.find((span) => span.includes('http.server'))}`);
    const page = await lab.openInBrowser(await lab.waitForOutput(/http:\/\/[\d.:]+\//));
    expect(await page.getByRole('link').textContent()).toBe('notes.txt');
  });

  test('Vite serves a page, and with polling reloads it after a local edit', async () => {
    // vitest depends on Vite.
    const modules = '/srv/node_modules';
    attachDirectory(lab.hosts.lab.host('newton'), `${projectDirectory}/node_modules`, modules);
    await lab.run(`mkdir node_modules; ln -s ${modules}/.bin node_modules`);
    await lab.write('index.html', '<body><script type="module" src="main.ts"></script></body>');
    await lab.write('main.ts', "document.body.append('first version' as string);");
    await lab.start(readRecipes('mount', 'File watchers')[0]!);
    const page = await lab.openInBrowser(await lab.waitForOutput(/http:\/\/localhost:\d+\//));
    await page.getByText('first version').waitFor();
    expect(await lab.run('dshctl jobs')).toMatch(/ running .* (curie|hubble|kepler) .*vite/);

    await lab.run('sed -i s/first/second/ main.ts');
    await page.getByText('second version').waitFor();
  });
}
