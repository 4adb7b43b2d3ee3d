# Runs one shard of `kafka-playground search` in each pod. Put your scenario into the ConfigMap, set `image` to the image that
# `cargo xtask package` builds, and set both `completions` and SHARES to the number of shards. Then:
#
#   kubectl apply --filename kubernetes.yaml
#   kubectl wait --for=condition=complete --timeout=1h job/search
#   kubectl logs --selector job-name=search --tail=-1 --max-log-requests=100 > results.json
#   kafka-playground search merge results.json
apiVersion: v1
kind: ConfigMap
metadata:
  name: search
data:
  scenario.txt: |
    cluster brokers=3
    topic orders replicas=1,2,3 min.insync.replicas=2
    producer p1
    produce p1 orders value=first
    wait 1s
---
apiVersion: batch/v1
kind: Job
metadata:
  name: search
spec:
  completionMode: Indexed
  completions: 20
  parallelism: 20
  backoffLimit: 5
  template:
    spec:
      restartPolicy: Never
      # The program's image has no shell, so this provides a static one.
      initContainers:
        - name: shell
          image: busybox:1.37-musl
          command: [cp, /bin/sh, /tools/sh]
          volumeMounts:
            - name: tools
              mountPath: /tools
      containers:
        - name: search
          image: kafka-playground
          env:
            - name: PATH
              value: /
            - name: SHARES
              value: "20"
            - name: SCENARIO
              value: /scenario/scenario.txt
          # Exit code 1 means that the search found data loss, or that this shard alone is no all-clear. It must not fail the pod.
          command:
            - /tools/sh
            - -c
            - kafka-playground search "$SCENARIO" --faults 2 --shard "$((JOB_COMPLETION_INDEX + 1))/$SHARES" --json || [ $? = 1 ]
          volumeMounts:
            - name: scenario
              mountPath: /scenario
            - name: tools
              mountPath: /tools
      volumes:
        - name: tools
          emptyDir: {}
        - name: scenario
          configMap:
            name: search
