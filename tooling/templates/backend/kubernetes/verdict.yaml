# Exports the verdict on the whole network. Without these metrics, no alert of mosaik can name a problem.
apiVersion: apps/v1
kind: Deployment
metadata: { name: verdict }
spec:
  replicas: 1
  selector: { matchLabels: { app: verdict } }
  template:
    metadata:
      labels: { app: verdict }
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "9465" }
    spec:
      securityContext: { runAsUser: 1000, runAsGroup: 1000 }
      containers:
        - name: verdict
          image: backend
          command: [mosaik, status, "--metrics=0.0.0.0:9465"]
          envFrom: [{ secretRef: { name: backend-keys } }]
          env:
            - { name: MOSAIK_NETWORK, value: backend }
            - { name: MOSAIK_SEED, value: "data:4180" }
          readinessProbe: { tcpSocket: { port: 9465 }, timeoutSeconds: 5 }
          resources: { requests: { cpu: 100m, memory: 256Mi } }
