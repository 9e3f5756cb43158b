# The job that scrapes the nodes of fila.yaml. Add it to your Prometheus, and replace "default" with Fila's namespace.
# Mount the Secret fila-prometheus, which make-secrets.sh creates, at /etc/fila. List every node.
scrape_configs:
  - job_name: fila
    scheme: https
    tls_config: {ca_file: /etc/fila/ca.pem}
    authorization: {credentials_file: /etc/fila/token}
    static_configs:
      - targets:
          - fila-1.fila-nodes.default.svc:8080
          - fila-2.fila-nodes.default.svc:8080
          - fila-3.fila-nodes.default.svc:8080
