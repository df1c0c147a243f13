# Alert rules for Prometheus; prometheus.yaml beside this file loads them.
groups:
  - name: ampmesh
    rules:
      - alert: AmpmeshNodeDown
        expr: up{job="ampmesh"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} does not answer'
          description: 'See that its machine is on, its node runs and the token of Prometheus has not ended.'
      - alert: AmpmeshNodeFault
        expr: ampmesh_problems{level="fault"} > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has a problem: {{ $labels.kind }}'
          description: 'Run "ampmesh doctor" there.'
      - alert: AmpmeshMessagesLost
        expr: increase(ampmesh_messages_dead_total[15m]) > 0
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} gave messages up'
          description: '"ampmesh mail" lists them with their reasons.'
      - alert: AmpmeshDeliverySlow
        expr: histogram_quantile(0.95, rate(ampmesh_delivery_seconds_bucket[10m])) > 10
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Messages take over 10 s to reach {{ $labels.instance }}'
          description: '"ampmesh doctor" shows links and clocks.'
      - alert: AmpmeshQueueBehind
        expr: ampmesh_queue_oldest_seconds > 600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'A task of {{ $labels.queue }} has waited for {{ $value | humanizeDuration }}'
          description: 'Add a worker with "ampmesh queue serve".'
      - alert: AmpmeshJobsFail
        expr: sum(increase(ampmesh_jobs_total{end!~"complete|asker"}[30m])) > 3 > sum(increase(ampmesh_jobs_total[30m])) / 4
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Over a quarter of the jobs end unfinished'
          description: 'The page says why for each: "ampmesh open".'
      - alert: AmpmeshModelFails
        expr: sum by (model) (rate(ampmesh_model_errors_total[10m])) / sum by (model) (rate(ampmesh_model_calls_total[10m])) > 0.2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the calls to {{ $labels.model }} fail'
          description: 'Look at its server.'
      - alert: AmpmeshCostHigh
        expr: sum(increase(ampmesh_model_cost_total[1h])) > 10
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: 'Models cost {{ $value | humanize }} in the last hour'
          description: 'The limit of 10 is an example: set your own.'
      - alert: AmpmeshApprovalWaits
        expr: ampmesh_approvals_waiting > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'An approval waits at {{ $labels.instance }}'
          description: 'Answer it on the page, or with "ampmesh approvals".'
