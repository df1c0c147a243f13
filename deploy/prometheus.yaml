# The file ampmesh-token beside this one holds what this prints:
#   ampmesh token create --name prometheus --may watch --until 365d
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: ampmesh
    scrape_interval: 15s
    authorization: { credentials_file: ampmesh-token }
    static_configs:
      - targets: ['127.0.0.1:7700']
