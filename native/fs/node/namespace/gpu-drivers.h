/* The remote node's GPU drivers, as commands see them. */
#ifndef DSH_GPU_DRIVERS_H
#define DSH_GPU_DRIVERS_H

/* Fills /.dsh/gpu with symlinks to the node's GPU driver files, if it has any. */
void link_gpu_drivers(void);

#endif
