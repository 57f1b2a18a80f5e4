# For promtool test rules: alerts fire for as long as their cause lasts, here 10 days.
rule_files: [../../contrib/volant-alerts.yml]
evaluation_interval: 1h
tests:
  - name: one of two servers is down until it returns, under any job name
    interval: 1h
    input_series:
      - {series: 'up{job="ansible",instance="a",team="ops"}', values: 1 0x240 1}
      - {series: 'volant_server_info{job="ansible",instance="a",team="ops",version="1"}', values: 1 stale _x240 1}
      - {series: 'up{job="ansible",instance="b"}', values: 1x242}
      - {series: 'volant_server_info{job="ansible",instance="b",version="1"}', values: 1x242}
      - {series: 'volant_server_runbook_info{instance="b",url="https://volant.example/manual/reference/runbook.html"}', values: 1x242}
    alert_rule_test:
      - eval_time: 10d
        alertname: VolantServerGone
        exp_alerts:
          - exp_labels: {severity: critical, job: ansible, instance: a, team: ops}
            exp_annotations:
              summary: The server on a is down. Its scheduled jobs are not running.
              runbook_url: https://volant.example/manual/reference/runbook.html#volantservergone
    promql_expr_test:
      - {eval_time: 241h, expr: &hours 'sum by (alertname) (count_over_time(ALERTS{alertstate="firing"}[30d]))', exp_samples: [{labels: '{alertname="VolantServerGone"}', value: 240}]}
      - {eval_time: 242h, expr: ALERTS, exp_samples: []}

  - name: service discovery drops the only server
    interval: 1h
    input_series:
      - {series: 'up{job="volant",instance="a"}', values: 1 0 stale}
      - {series: 'volant_server_info{job="volant",instance="a",version="1"}', values: 1 stale}
    promql_expr_test:
      - {eval_time: 241h, expr: *hours, exp_samples: [{labels: '{alertname="VolantServerGone"}', value: 240}]}

  - name: a metrics file is missing until it returns
    interval: 1h
    input_series:
      - {series: 'volant_run_success{check="false",playbook="site.yml",file="site"}', values: 1 stale _x240 1}
    promql_expr_test:
      - {eval_time: 241h, expr: *hours, exp_samples: [{labels: '{alertname="VolantRunMissing"}', value: 240}]}
      - {eval_time: 242h, expr: ALERTS, exp_samples: []}
