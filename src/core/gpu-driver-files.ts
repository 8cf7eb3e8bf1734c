/** The files of NVIDIA's driver. They must match the kernel module, so they always come from the node. */

/** Where systems install these files, in the order in which a node is searched. */
export const driverDirectories = [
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

/** How the names of these files start. */
export const driverPrefixes = [
  'libcuda.so',
  'libcudadebugger.so',
  'libnvidia-',
  'libnvcuvid.so',
  'libnvoptix.so',
  'libGLX_nvidia.so',
  'libEGL_nvidia.so',
  'nvidia-smi',
];

/** Returns whether a file name belongs to the driver. Such a name has neither spaces nor slashes. */
export function isDriverName(name: string): boolean {
  const isWellFormed = /^(?:nvidia-smi|lib[\w-]{1,64}\.so[\d.]{0,32})$/.test(name);
  return isWellFormed && driverPrefixes.some((prefix) => name.startsWith(prefix));
}
