/**
 * The files of NVIDIA's driver, as its container toolkit provides them. They must match the kernel
 * module, so they always come from the node.
 */

/**
 * The files through which EGL, Vulkan, OpenCL and OptiX find the driver, by the directory in which
 * their loaders look.
 */
const manifests: Readonly<Record<string, readonly string[]>> = {
  '/usr/share/glvnd/egl_vendor.d': ['10_nvidia.json'],
  '/usr/share/egl/egl_external_platform.d': [
    '09_nvidia_wayland2.json',
    '10_nvidia_wayland.json',
    '15_nvidia_gbm.json',
  ],
  '/usr/share/vulkan/icd.d': [
    'nvidia_icd.json',
    'nvidia_icd.x86_64.json',
    'nvidia_icd.aarch64.json',
  ],
  '/usr/share/vulkan/implicit_layer.d': ['nvidia_layers.json'],
  '/usr/share/nvidia': ['nvoptix.bin'],
  '/etc/OpenCL/vendors': ['nvidia.icd'],
};

/** Where systems install the libraries and programs, in the order in which a node is searched. */
const binaryDirectories = [
  '/usr/lib/x86_64-linux-gnu',
  '/usr/lib/aarch64-linux-gnu',
  '/usr/lib64',
  '/usr/lib64/nvidia',
  '/usr/lib',
  '/usr/lib/wsl/lib',
  '/usr/local/nvidia/lib64',
  '/run/opengl-driver/lib',
  '/usr/local/nvidia/bin',
  '/usr/local/bin',
  '/usr/bin',
];

/** The directories that systems use in place of /usr/share. */
const dataDirectories = ['/etc', '/usr/share', '/usr/local/share', '/usr/local/nvidia/share'];

/** Where systems install any of these files, in the order in which a node is searched. */
export const driverDirectories = [
  ...binaryDirectories,
  ...dataDirectories.flatMap((root) =>
    Object.keys(manifests).map((path) => path.replace(/^\/(?:usr\/share|etc)/, root)),
  ),
];

const libraryPrefixes = [
  'libcuda.so',
  'libcudadebugger.so',
  'libdxcore.so',
  'libnvidia-',
  'libnvcuvid.so',
  'libnvoptix.so',
  'libvdpau_nvidia.so',
  'libGLX_nvidia.so',
  'libEGL_nvidia.so',
  'libGLESv1_CM_nvidia.so',
  'libGLESv2_nvidia.so',
];

const programs = [
  'nvidia-smi',
  'nvidia-debugdump',
  'nvidia-cuda-mps-control',
  'nvidia-cuda-mps-server',
];

/** How the names of these files start. */
export const driverPrefixes = [...libraryPrefixes, ...programs, ...Object.values(manifests).flat()];

/** Returns the directory in which a manifest belongs, or undefined for any other name. */
export function findManifestDirectory(name: string): string | undefined {
  return Object.keys(manifests).find((path) => manifests[path]!.includes(name));
}

/** Returns whether a file name belongs to the driver. Such a name has neither spaces nor slashes. */
export function isDriverName(name: string): boolean {
  const isLibrary = /^lib[\w-]{1,64}\.so[\d.]{0,32}$/.test(name);
  return driverPrefixes.some((prefix) => (isLibrary ? name.startsWith(prefix) : name === prefix));
}
