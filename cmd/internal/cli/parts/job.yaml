# Start it with kubectl apply -f, and when it has ended:
#   kubectl logs --selector=job-name={{.Name}} --tail=-1 | althing parts join
apiVersion: batch/v1
kind: Job
metadata:
  name: "{{.Name}}"
spec:
  completionMode: Indexed
  completions: {{.Parts}}
  parallelism: {{.Parallel}}
  # A part that was evicted runs again. One that has found a failure does not, and the others go on.
  backoffLimitPerIndex: 2
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions: [{type: DisruptionTarget, status: "True"}]
      - action: FailIndex
        onExitCodes: {operator: In, values: [1, 2]}
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      containers:
        - name: althing
          image: {{printf "%q" .Image}}
          imagePullPolicy: IfNotPresent
          command: [{{range $i, $word := .Command}}{{if $i}}, {{end}}{{printf "%q" $word}}{{end}}]
          env:
            - name: INDEX
              valueFrom:
                fieldRef:
                  fieldPath: metadata.annotations['batch.kubernetes.io/job-completion-index']
          resources:
            limits: {cpu: {{.CPUs}}, memory: {{.Memory}}Mi}
