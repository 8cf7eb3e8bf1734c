#!/bin/sh
# Distributes a make build across the nodes of a Slurm allocation. The nodes must share the project
# and the installation of dsh. The cluster stops when the job exits.
# Usage: sbatch slurm-build.sh [MAKE_ARGUMENT...]
#SBATCH --nodes=3 --exclusive
set -e

# The nodes have identical software, so each can use its own compiler.
export DSH_NODE_SYSTEM=1
dshctl up
dsh-make -j100 "$@"
