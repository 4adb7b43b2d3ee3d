#!/bin/sh
#SBATCH --job-name=search
#SBATCH --array=1-20
#SBATCH --cpus-per-task=4
#
# Runs one shard of `kafka-playground search` in each array task:
#
#   SCENARIO=scenario.txt sbatch deploy/slurm.sh
#   kafka-playground search merge search-*.json
#
# Exit code 1 means that the search found data loss, or that this shard alone is no all-clear. It must not fail the task.
kafka-playground search "$SCENARIO" --faults 2 --shard "$SLURM_ARRAY_TASK_ID/$SLURM_ARRAY_TASK_COUNT" --json \
  > "search-$SLURM_ARRAY_TASK_ID.json" || [ $? = 1 ]
