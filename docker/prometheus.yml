# Prometheus for docker-compose.yml's three nodes: `docker compose --profile observe up -d`.
global:
  scrape_interval: 5s
  evaluation_interval: 5s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: fila
    static_configs:
      - targets: ["node1:8080", "node2:8081", "node3:8082"]
