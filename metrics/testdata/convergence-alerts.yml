# For promtool test rules.
rule_files: [../../contrib/volant-alerts.yml]
tests:
  - name: offline hosts fire nothing
    interval: 1m
    input_series:
      - {series: 'volant_server_convergence_hosts{state="pending"}', values: 40x120}
      - {series: 'volant_server_convergence_hosts{state="failed"}', values: 0x120}
      - {series: volant_server_convergence_new_host_age_seconds, values: 86400+60x120}
      - {series: volant_server_convergence_delay_seconds, values: 0x120}
      - {series: volant_server_convergence_stops, values: 0x120}
    promql_expr_test:
      - {eval_time: 2h, expr: 'ALERTS{alertname=~"VolantConvergence.*"}', exp_samples: []}
  - name: slow hosts, lasting failures and stops fire
    interval: 1m
    input_series:
      - {series: 'volant_server_convergence_hosts{state="failed"}', values: 2x20}
      - {series: volant_server_convergence_delay_seconds, values: 0+60x20}
      - {series: volant_server_convergence_stops, values: 1x20}
    alert_rule_test:
      - {eval_time: 15m, alertname: VolantConvergenceSlow, exp_alerts: []}
      - eval_time: 16m
        alertname: VolantConvergenceSlow
        exp_alerts:
          - exp_annotations: {summary: A host has been waiting for 16m 0s to get the released revision. See the Fleet page.}
      - {eval_time: 9m, alertname: VolantConvergenceFailing, exp_alerts: []}
      - eval_time: 10m
        alertname: VolantConvergenceFailing
        exp_alerts:
          - exp_labels: {state: failed}
            exp_annotations: {summary: The released revision has failed on 2 hosts. See the Fleet page.}
      - eval_time: 0m
        alertname: VolantConvergenceStopped
        exp_alerts:
          - exp_annotations: {summary: 1 jobs configure no new hosts after repeated failures. Resume them on the Fleet page.}
