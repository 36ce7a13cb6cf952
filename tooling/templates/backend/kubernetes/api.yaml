apiVersion: v1
kind: Service
metadata: { name: api }
spec:
  selector: { app: api }
  ports: [{ name: http, port: 80, targetPort: 3000 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: api }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: api } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: api }
spec:
  replicas: 2
  strategy: { rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } }
  selector: { matchLabels: { app: api } }
  template:
    metadata:
      labels: { app: api }
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "9464" }
    spec:
      terminationGracePeriodSeconds: 40 # longer than the graceful shutdown in src/service.ts
      securityContext: { runAsUser: 1000, runAsGroup: 1000 }
      containers:
        - name: api
          image: backend
          command: [node, src/api.ts]
          envFrom: [{ secretRef: { name: backend-keys } }]
          env:
            - { name: MOSAIK_NETWORK, value: backend }
            - { name: MOSAIK_SEED, value: "data:4180" }
            - { name: MOSAIK_HEALTH, value: "0.0.0.0:8080" }
            - { name: MOSAIK_METRICS, value: "0.0.0.0:9464" }
            - { name: DRAIN_MS, value: "5000" } # until no load balancer sends requests here
            # - { name: OTEL_EXPORTER_OTLP_ENDPOINT, value: "http://collector:4318" }
          startupProbe:
            httpGet: { path: /healthz, port: 8080 }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150 # the first start waits for the data nodes
          livenessProbe: { httpGet: { path: /healthz, port: 8080 }, timeoutSeconds: 5 }
          readinessProbe:
            { httpGet: { path: /readyz, port: 8080 }, periodSeconds: 2, timeoutSeconds: 5 }
          resources: { requests: { cpu: 250m, memory: 256Mi } }
