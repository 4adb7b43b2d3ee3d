#!/bin/sh
#SBATCH --job-name=search
#SBATCH --array=1-20
#SBATCH --cpus-per-task=4
#
# Searches one share of `kafka-playground search` in each task:
#
#   SCENARIO=scenario.txt sbatch deploy/slurm.sh
#   kafka-playground search merge search-*.json
#
# 1 says that something is lost, and is no failure.
kafka-playground search "$SCENARIO" --faults 2 --shard "$SLURM_ARRAY_TASK_ID/$SLURM_ARRAY_TASK_COUNT" --json \
  > "search-$SLURM_ARRAY_TASK_ID.json" || [ $? = 1 ]
