# Runs send-invoices once a day, however many clusters have this CronJob. It meets the PodSecurity level "restricted".
apiVersion: batch/v1
kind: CronJob
metadata:
  name: invoices
spec:
  schedule: "0 5 * * *"
  timeZone: Etc/UTC
  jobTemplate:
    spec:
      backoffLimit: 6  # a pod that could not log in is tried again; --once-per keeps the job from running twice
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: invoices
              image: invoices:1-leased
              command: [/usr/local/bin/redlease, run, invoices, --once-per, 1d, --ttl, 2m, --wait, 1h, --, send-invoices]
              env:
                - name: REDLEASE_URL  # rediss://user:password@host
                  valueFrom:
                    secretKeyRef: {name: redis, key: url}
                - name: REDLEASE_TLS_CA  # remove this for redis://
                  value: /etc/redlease/ca.pem
              securityContext:
                runAsNonRoot: true
                runAsUser: 65532
                runAsGroup: 65532
                readOnlyRootFilesystem: true  # if your job writes files, mount a volume for them
                allowPrivilegeEscalation: false
                capabilities: {drop: [ALL]}
                seccompProfile: {type: RuntimeDefault}
