# One run, divided over 8 Pods. START_AT is replaced when the Job is created: see docs/kubernetes.md.
apiVersion: batch/v1
kind: Job
metadata:
  name: ycsbpy
spec:
  completionMode: Indexed # each Pod gets a number from 0 on
  completions: 8
  parallelism: 8 # all at the same time
  backoffLimitPerIndex: 0 # a Pod that fails is not repeated; its operations would be done twice
  template:
    spec:
      restartPolicy: Never
      topologySpreadConstraints: # as few Pods as possible on each machine
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              job-name: ycsbpy
      containers:
        - name: ycsbpy
          image: ycsbpy:0.16.0 # a Python image with ycsbpy installed
          resources:
            requests:
              cpu: "4"
          command: [sh, -c]
          # The log is the report in JSON, or the messages if there is none.
          args:
            - |
              ycsbpy run -P workloada -p tikv.pd=basic-pd.tidb-cluster:2379 \
                -p recordcount=100000000 -p operationcount=1000000000 --threads 2048 \
                --seed 1 --shard "$JOB_COMPLETION_INDEX/8" --start-at START_AT \
                --json /tmp/report.json > /tmp/log 2>&1 &
              run=$!
              trap 'kill -TERM "$run"; stopped=1' TERM # sh does not pass it on
              wait "$run"
              code=$?
              if [ -n "$stopped" ]; then wait "$run"; code=$?; fi
              cat /tmp/report.json 2> /dev/null || cat /tmp/log
              exit $code
