apiVersion: v1
kind: ConfigMap
metadata: {name: web}
data:
  greeting: {{ .Values.greeting }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
      annotations:
        checksum/config: {{ sha256sum .Values.greeting }}
    spec:
      containers: [{name: web, image: "registry.example.org/shop/web:1"}]
---
apiVersion: batch/v1
kind: Job
metadata:
  name: prepare
  annotations: {helm.sh/hook: pre-install}
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: prepare, image: "registry.example.org/shop/web:1"}]
