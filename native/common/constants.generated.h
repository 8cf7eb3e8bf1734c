/* Generated from the TypeScript definitions by `npm run generate`. Do not edit. */
/* clang-format off */
#ifndef DSH_CONSTANTS_GENERATED_H
#define DSH_CONSTANTS_GENERATED_H

#include <stddef.h>

/* tools/generate/c-constants.ts leads to the description of each definition. */

enum {
	EXIT_INCOHERENT = 122,
	EXIT_LOST = 123,
	EXIT_TIMEOUT = 124,
	EXIT_NOT_STARTED = 125,
	EXIT_NOT_EXECUTABLE = 126,
	EXIT_NOT_FOUND = 127,
};

enum {
	CPUS_MAX = 4096,
	MILLICPUS_PER_CPU = 1000,
	GPUS_MAX = 16,
	DURATION_MS_MAX = 2147483647,
	SIZE_BYTES_MIN = 1048576,
};

enum {
	AGENT_SOCKET_DESCRIPTOR_MIN = 100,
	JOB_REQUEST_BYTES_MAX = 33554432,
};

#define AGENT_SOCKET_NAME "agent-19.sock"
#define HIDDEN_VARIABLE_PREFIX "DSH_HIDDEN_"
#define LIBATOMIC_PRELOAD "$ORIGIN/libatomic.so.1"
#define DAEMON_SOCKET_NAME "dshd.sock"
#define SYSTEM_SOCKET "/run/dsh/dshd.sock"
#define NODE_DIRECTORIES_FILE "/etc/dsh/directories"
#define NODE_ROOT "/.dsh/node"
#define DRIVER_LINK_DIRECTORY "/.dsh/gpu"
#define GPU_LOCK_PREFIX "dsh-gpu/"
#define RESOURCE_LOCK_PREFIX "dsh-job/"
#define TRANSPORT_SOCKET_PREFIX "dsh-transport/"
#define JOB_SERVICE_NAME "dsh-job-service"
#define WARM_UP_NAME "dsh-warm-up"
#define AGENT_NAME "dsh-agent"
#define BATCH_GUARD_NAME "dsh-batch-guard"
#define SLURM_PROCESS_NAME "dsh-slurm"
#define WITNESS_NAME "signal-witness"
#define LOCAL_RUNNER_NAME "dsh-runner"
#define SERVICE_NAMES "\ndsh-agent\ndsh-job-service\ndsh-batch-guard\nsignal-witness\ndsh-runner\ndshd\n"
#define TRANSPORT_PREAMBLE "\000dsh-transport-1\n"
#define JOB_SUPERVISOR_NAME "dsh-job"
#define SERVICE_STARTER_NAME "dsh-start-job-service"
#define ORPHAN_STOPPER_NAME "dsh-stop-orphans"
#define TERMINATOR_NAME "dsh-terminate"
#define INPUT_PROBE_NAME "dsh-probe-input"
#define OUTCOME_VARIABLE "DSH_OUTCOME_FD"
#define STANDALONE_CLUSTER_ID "standalone"
#define JOB_STORES_NAME "dsh-job-stores"
#define TARGET_NODE_VARIABLE "DSH_TARGET_NODE"
#define TUNNEL_SUFFIX ".ssh"
#define OBSTACLE_SEPARATOR " obstacle="
#define JOB_SIGNAL_KEY "signal"
#define JOB_RESET_KEY "reset"

#define OBSTACLE_DEVICE_DENIED "device-denied"
#define OBSTACLE_CONTAINER "container"
#define OBSTACLE_NO_DEVICE "no-device"
#define OBSTACLE_NO_MOUNT_NAMESPACES "no-mount-namespaces"
#define OBSTACLE_NO_USER_NAMESPACES "no-user-namespaces"
#define OBSTACLE_ROOT_ONLY "root-only"
#define OBSTACLE_APPARMOR "apparmor"
#define OBSTACLE_UNKNOWN "unknown"
#define OBSTACLE_NOT_INSTALLED "not-installed"

#define BUILD_EVENT_SHORT "short"
#define BUILD_EVENT_SUBMIT "submit"
#define BUILD_EVENT_START "start"
#define BUILD_EVENT_FINISH "finish"

#define LOCAL_REASON_SHORT "short"
#define LOCAL_REASON_NEW "new"
#define LOCAL_REASON_PLACEMENT "placement"
#define LOCAL_REASON_RECURSIVE "recursive"
#define LOCAL_REASON_PINNED "pinned"
#define LOCAL_REASON_BACKGROUND "background"
#define LOCAL_REASON_REQUESTED "requested"
#define LOCAL_REASON_NATIVE "native"
#define LOCAL_REASON_PATHS "paths"
#define LOCAL_REASON_LOCALHOST "localhost"
#define LOCAL_REASON_PRIVILEGES "privileges"
#define LOCAL_REASON_INPUT "input"
#define LOCAL_REASON_SCCACHE "sccache"

static const char *const network_filesystem_types[] = {"nfs", "nfs4", "cifs", "smb3", "smbfs", "ceph", "lustre", "gpfs", "afs", "coda", "9p", "beegfs", "pvfs2", "gfs2", "orangefs", "ocfs2", "glusterfs", "panfs", "wekafs", "virtiofs", "fuse", NULL};

static const char *const system_directories[] = {"bin", "boot", "etc", "gnu", "lib", "lib32", "lib64", "libx32", "nix", "opt", "sbin", "snap", "usr", "var", NULL};

static const char *const program_directories[] = {"bin", "gnu", "lib", "lib32", "lib64", "libx32", "nix", "sbin", "snap", "usr", NULL};

static const char *const driver_directories[] = {"/usr/lib/x86_64-linux-gnu", "/usr/lib/aarch64-linux-gnu", "/usr/lib64", "/usr/lib64/nvidia", "/usr/lib", "/usr/lib/wsl/lib", "/usr/local/nvidia/lib64", "/run/opengl-driver/lib", "/usr/local/nvidia/bin", "/usr/local/bin", "/usr/bin", "/etc/glvnd/egl_vendor.d", "/etc/egl/egl_external_platform.d", "/etc/vulkan/icd.d", "/etc/vulkan/implicit_layer.d", "/etc/nvidia", "/etc/OpenCL/vendors", "/usr/share/glvnd/egl_vendor.d", "/usr/share/egl/egl_external_platform.d", "/usr/share/vulkan/icd.d", "/usr/share/vulkan/implicit_layer.d", "/usr/share/nvidia", "/usr/share/OpenCL/vendors", "/usr/local/share/glvnd/egl_vendor.d", "/usr/local/share/egl/egl_external_platform.d", "/usr/local/share/vulkan/icd.d", "/usr/local/share/vulkan/implicit_layer.d", "/usr/local/share/nvidia", "/usr/local/share/OpenCL/vendors", "/usr/local/nvidia/share/glvnd/egl_vendor.d", "/usr/local/nvidia/share/egl/egl_external_platform.d", "/usr/local/nvidia/share/vulkan/icd.d", "/usr/local/nvidia/share/vulkan/implicit_layer.d", "/usr/local/nvidia/share/nvidia", "/usr/local/nvidia/share/OpenCL/vendors", NULL};

static const char *const driver_prefixes[] = {"libcuda.so", "libcudadebugger.so", "libdxcore.so", "libnvidia-", "libnvcuvid.so", "libnvoptix.so", "libvdpau_nvidia.so", "libGLX_nvidia.so", "libEGL_nvidia.so", "libGLESv1_CM_nvidia.so", "libGLESv2_nvidia.so", "nvidia-smi", "nvidia-debugdump", "nvidia-cuda-mps-control", "nvidia-cuda-mps-server", "10_nvidia.json", "09_nvidia_wayland2.json", "10_nvidia_wayland.json", "15_nvidia_gbm.json", "nvidia_icd.json", "nvidia_icd.x86_64.json", "nvidia_icd.aarch64.json", "nvidia_layers.json", "nvoptix.bin", "nvidia.icd", NULL};

static const char *const request_variable_prefixes[] = {"SSH_", "KRB5", "AWS_", NULL};

static char *const request_variables[] = {"DISPLAY", "XAUTHORITY", "PATH", "XDG_RUNTIME_DIR", "SLURM_CONF", "DSH_EXEC", "DSH_SHOW", "DSH_SOCKET", NULL};

static char *const session_variables[] = {"DBUS_SESSION_BUS_ADDRESS", "DBUS_SESSION_BUS_PID", "DBUS_STARTER_ADDRESS", "DBUS_STARTER_BUS_TYPE", "DESKTOP_STARTUP_ID", "DISPLAY", "ICEAUTHORITY", "SESSION_MANAGER", "WAYLAND_DISPLAY", "WAYLAND_SOCKET", "WINDOWID", "XAUTHORITY", "GNOME_KEYRING_CONTROL", "GNOME_KEYRING_PID", "GPG_AGENT_INFO", "GPG_TTY", "KRB5CCNAME", "SSH_AGENT_PID", "SSH_AUTH_SOCK", "SSH_CLIENT", "SSH_CONNECTION", "SSH_TTY", "SSH_USER_AUTH", "TMUX", "TMUX_PANE", "NOTIFY_SOCKET", "XDG_RUNTIME_DIR", "XDG_SEAT", "XDG_SEAT_PATH", "XDG_SESSION_CLASS", "XDG_SESSION_DESKTOP", "XDG_SESSION_ID", "XDG_SESSION_PATH", "XDG_SESSION_TYPE", "XDG_VTNR", "DSH_AGENT", "DSH_SOCKET", NULL};

#endif
