/** Checks that a remote command gets its node's GPU driver, with stubs in the layouts of real systems. */
import { afterEach, expect, test } from 'vitest';
import type { ServiceLab } from '../fixtures/service-lab.ts';

/** `build DIRECTORY` creates a library and a program that report `$version`. */
const functions = `lib=/usr/lib/$(gcc -print-multiarch)
build() {
  mkdir -p $1; echo "int cuVersion(void) { return $version; }" |
    gcc -shared -fPIC -Wl,-soname,libcuda.so.1 -xc - -o $1/libcuda.so.$version
  ln -sf libcuda.so.$version $1/libcuda.so.1; ln -sf libcuda.so.1 $1/libcuda.so
  printf '#!/bin/sh\\necho %s\\n' $version >$1/nvidia-smi; chmod 755 $1/nvidia-smi
}`;
const uninstall = `rm -rf $lib/{libcuda*,nvidia} /usr/bin/nvidia-smi /opt/driver /etc/ld.so.conf.d/driver.conf`;

const layouts = {
  'no driver': ':',
  "NVIDIA's layout": 'build $lib; mv $lib/nvidia-smi /usr/bin',
  "Debian's layout": `build $lib/nvidia/current; ln -sf $lib/nvidia/current/* /etc/alternatives
    ln -s /etc/alternatives/libcuda.so{,.1} $lib; ln -s /etc/alternatives/nvidia-smi /usr/bin`,
  'a directory in ld.so.conf': 'build /opt/driver; echo /opt/driver >/etc/ld.so.conf.d/driver.conf',
};

/** Prints the versions that it finds by name, by pattern and as Triton does, without duplicates. */
const showVersions = `cat >versions <<'END'
load() { python3 -c 'import ctypes, sys; print(ctypes.CDLL(sys.argv[1]).cuVersion())' $1; }
load $LD_LIBRARY_PATH/libcuda.so.1
export LD_LIBRARY_PATH=/usr/local/cuda/lib64 PATH=/opt/driver:/usr/bin
for name in libcuda.so libcuda.so.1 /usr/lib/*/libcuda.so*; do load $name; done
nvidia-smi; ls -l /usr/bin/nvidia-smi >/dev/null
END
{ dsh -H h2 nvidia-smi; dsh -H h2 sh versions; } 2>&1 | sort -u`;

/** Defines the tests. */
export default function defineTests(lab: ServiceLab): void {
  const install = (host: string, layout: keyof typeof layouts, version = 0) =>
    lab.check(`version=${version}; ${functions}; ${uninstall}; ${layouts[layout]}; ldconfig`, {
      host,
      user: 'root',
    });
  afterEach(() => Promise.all(['h1', 'h2'].map((host) => install(host, 'no driver'))));

  test.for(Object.keys(layouts) as (keyof typeof layouts)[])(
    "a caller with %s gets the node's driver",
    async (layout) => {
      const listFiles =
        "find /usr/lib /usr/bin /opt /etc/ld.so.cache -printf '%p %C@\\n' 2>&1 | cksum";
      await install('h1', layout, 470);
      await install('h2', "Debian's layout", 535);
      const filesBefore = await lab.check(listFiles);
      expect(await lab.check(showVersions)).toBe('535');
      expect(await lab.check(listFiles)).toBe(filesBefore);
    },
  );

  test('a mount follows the installation of a driver on either side', async () => {
    await lab.check("dsh -H h2 --sh 'ls -l /usr/lib/*-gnu /usr/bin; ! nvidia-smi'");
    await install('h2', "NVIDIA's layout", 535);
    expect(await lab.check(showVersions)).toBe('535');
    for (const layout of ["Debian's layout", 'a directory in ld.so.conf'] as const) {
      await install('h1', layout, 470);
      expect(await lab.check(showVersions)).toBe('535');
    }
    await install('h2', "NVIDIA's layout", 550);
    expect(await lab.check('dsh -H h2 nvidia-smi')).toBe('550');
    const load = 'import ctypes; print(ctypes.CDLL("libcuda.so.1").cuVersion())';
    expect(await lab.check(`dsh -H h2 env -i python3 -c '${load}'`)).toBe('550');
  });

  test("the loaders of EGL, Vulkan and OpenCL find the node's driver once", async () => {
    const directories = '/{etc,usr/share}/{glvnd,vulkan,OpenCL}';
    const asRoot = (host: string, script: string) =>
      lab.check(`put() { mkdir -p \${1%/*}; echo $2 >$1; }; ${script}; ldconfig`, {
        host,
        user: 'root',
      });
    await asRoot(
      'h1',
      'put /usr/share/vulkan/icd.d/nvidia_icd.json old; put /etc/OpenCL/vendors/a.icd cpu',
    );
    await asRoot(
      'h2',
      `put /usr/share/glvnd/egl_vendor.d/10_nvidia.json egl; put /etc/vulkan/icd.d/nvidia_icd.json vulkan
      put /etc/OpenCL/vendors/nvidia.icd opencl`,
    );
    const found = await lab.check(
      `dsh -H h2 env -i bash -O nullglob -c 'echo $(cat ${directories}/{egl_vendor.d,icd.d,vendors}/*)'`,
    );
    await Promise.all(['h1', 'h2'].map((host) => asRoot(host, `rm -rf ${directories}`)));
    expect(found).toBe('cpu opencl egl vulkan');
  });

  test('dshctl doctor reports a GPU that only jobs see', async () => {
    const input = '#!/bin/sh\n[ -d /.dsh ] && echo 0, GPU-1';
    await lab.check('cat >/usr/bin/nvidia-smi; chmod 755 /usr/bin/nvidia-smi', {
      host: 'h2',
      user: 'root',
      input,
    });
    const { stdout } = await lab.run('dshctl doctor');
    expect(stdout).toContain('h2: nvidia-smi lists 1 GPU in a job, but dshd sees 0 [gpus]');
  });
}
