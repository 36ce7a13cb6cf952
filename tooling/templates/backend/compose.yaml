# npm run keys && docker compose up --build
x-node: &node
  build: .
  init: true
  restart: unless-stopped
  stop_grace_period: 40s
  env_file: .env
  environment: &environment
    MOSAIK_NETWORK: backend
    MOSAIK_SEED: data-1:4180,data-2:4180,data-3:4180
    MOSAIK_HEALTH: 0.0.0.0:8080
    MOSAIK_METRICS: 0.0.0.0:9464
  healthcheck:
    test:
      [
        CMD,
        node,
        -e,
        "fetch('http://127.0.0.1:8080/readyz').then((r) => process.exit(r.ok ? 0 : 1))",
      ]
    interval: 5s
    start_period: 30s

x-data: &data
  <<: *node
  entrypoint: [mosaik, node, --dir=/data/node, "--listen=0.0.0.0:4180", --log-format=json]

x-client: &client
  <<: *node
  environment:
    <<: *environment
    OTEL_EXPORTER_OTLP_ENDPOINT: http://jaeger:4318
    OTEL_METRICS_EXPORTER: none # Jaeger takes only traces
  depends_on:
    data-1: { condition: service_healthy }
    data-2: { condition: service_healthy }
    data-3: { condition: service_healthy }

services:
  api:
    <<: *client
    command: [node, src/api.ts]
    ports: ["127.0.0.1:3000:3000"]
  worker:
    <<: *client
    command: [node, src/worker.ts]
    deploy: { replicas: 2 }
  data-1: { <<: *data, command: [--tag=name=data-1], volumes: ["data-1:/data"] }
  data-2: { <<: *data, command: [--tag=name=data-2], volumes: ["data-2:/data"] }
  data-3: { <<: *data, command: [--tag=name=data-3], volumes: ["data-3:/data"] }
  verdict: # the metrics that the alerts of mosaik use
    <<: *client
    command: [mosaik, status, "--metrics=0.0.0.0:9465"]
    healthcheck:
      test: [CMD, node, -e, "fetch('http://127.0.0.1:9465/metrics')"]
      interval: 10s
      start_period: 30s
    ports: ["127.0.0.1:9465:9465"]
  jaeger:
    image: jaegertracing/jaeger:2.10.0
    ports: ["127.0.0.1:16686:16686"]

volumes:
  data-1:
  data-2:
  data-3:
