#!/bin/bash
# Trains the model, and keeps a copy of the output. Arguments go to train.py.
set -euo pipefail
cd "$(dirname "$0")"

[ -d data/0 ] || python3 dataset.py
mkdir -p logs
python3 -u train.py "$@" 2>&1 | tee -a logs/train.log
echo "run finished"
