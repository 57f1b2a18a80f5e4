# Prometheus alerting rules for Volant's metrics (docs/metrics.md). Add this file to rule_files in prometheus.yml.
groups:
  - name: volant
    rules:
      - alert: VolantRunFailed
        expr: volant_run_success{check="false", playbook!="ad hoc"} == 0
        annotations:
          summary: "The last run of {{ $labels.playbook }} failed. For details, run on the controller: volant runs show last"
      # List your scheduled playbooks here.
      - alert: VolantNoSuccess
        expr: time() - volant_run_last_success_timestamp_seconds{check="false", playbook=~"site.yml|backup.yml"} > 26 * 3600
        annotations:
          summary: "{{ $labels.playbook }} has not succeeded for 26 hours."
      - alert: VolantRunMissing
        expr: absent(volant_run_success{check="false", playbook="site.yml"})
        annotations:
          summary: "The metrics file of site.yml is missing."
      - alert: VolantHostsUnreachable
        expr: volant_run_hosts{status="unreachable"} > 0
        annotations:
          summary: "{{ $value }} hosts were unreachable for {{ $labels.playbook }}."
      - alert: VolantDrift
        expr: volant_run_changed_tasks{check="true"} > 0
        annotations:
          summary: "Hosts have drifted from {{ $labels.playbook }}: a check run found {{ $value }} changes."
      - alert: VolantRunWithoutHosts
        expr: sum without (status) (volant_run_hosts) == 0 and volant_run_success == 1
        annotations:
          summary: "{{ $labels.playbook }} succeeded but matched no hosts."
      - alert: TextfileBroken
        expr: node_textfile_scrape_error == 1
        annotations:
          summary: "node_exporter cannot read a file in its textfile directory."
  # These rules require Prometheus to scrape /metrics of volant serve.
  - name: volant-server
    rules:
      - alert: VolantServerExpires
        expr: volant_server_expires_timestamp_seconds - time() < 7 * 86400
        annotations:
          summary: "Expires within a week: {{ $labels.what }}."
      - alert: VolantServerBehind
        expr: volant_server_index_delay_seconds > 600
        annotations:
          summary: "The server has not indexed the latest runs. Check its disk space and journalctl -u volant."
      - alert: VolantDatabaseDown
        expr: volant_server_database_up == 0
        annotations:
          summary: "The server cannot reach PostgreSQL, so it cannot start runs. See journalctl -u volant."
      - alert: VolantServerGone
        expr: (volant_server_info offset 1h) unless on (instance) volant_server_info
        for: 2m
        annotations:
          summary: "The server on {{ $labels.instance }} is down. Its scheduled jobs are not running."
      - alert: VolantScheduleLate
        expr: volant_server_schedule_delay_seconds > 60
        annotations:
          summary: "Scheduled runs are overdue by {{ $value | humanizeDuration }}. See journalctl -u volant."
      - alert: VolantServerPaused
        expr: volant_server_paused == 1
        for: 12h
        annotations:
          summary: "All runs are paused. The Jobs page shows who paused them and why."
      # With a token, volant_server_job_pipelines names the job.
      - alert: VolantPipelineStalled
        expr: volant_server_pipelines{state=~"paused|halted"} > 0
        for: 1h
        annotations:
          summary: "{{ $value }} pipelines are {{ $labels.state }}, and other runs of their jobs wait. See the Pipelines page."
      # Requires a token with the viewer role, because the metric contains job names.
      - alert: VolantJobNotSucceeded
        expr: volant_server_job_missed_times >= 3
        annotations:
          summary: "{{ $labels.volant_job }} has not succeeded in its last {{ $value }} scheduled runs."
      # Silenced findings are excluded.
      - alert: VolantHostsDrifted
        expr: volant_server_finding_hosts{state="drifted"} > 0
        for: 30m
        annotations:
          summary: "{{ $value }} hosts have drifted from their playbooks."
      - alert: VolantHostsFailing
        expr: volant_server_finding_hosts{state="failing"} > 0
        for: 30m
        annotations:
          summary: "Playbooks fail on {{ $value }} hosts."
      - alert: VolantHostsSilent
        expr: volant_server_finding_hosts{state="silent"} > 0
        for: 30m
        annotations:
          summary: "{{ $value }} hosts are unreachable."
      # Hosts that are offline, held or outside a maintenance window do not count.
      # With a token, the metrics volant_server_job_convergence_* name the job, here and in the next two rules.
      - alert: VolantConvergenceSlow
        expr: volant_server_convergence_delay_seconds > 15 * 60
        annotations:
          summary: "A host has been waiting for {{ $value | humanizeDuration }} to get the released revision. See the Fleet page."
      - alert: VolantConvergenceFailing
        expr: volant_server_convergence_hosts{state="failed"} > 0
        for: 10m
        annotations:
          summary: "The released revision has failed on {{ $value }} hosts. See the Fleet page."
      - alert: VolantConvergenceStopped
        expr: volant_server_convergence_stops > 0
        annotations:
          summary: "{{ $value }} jobs configure no new hosts after repeated failures. Resume them on the Fleet page."
      # With a token, volant_server_failure_info names the project and the job.
      - alert: VolantProjectFailure
        expr: volant_server_failures > 0
        for: 5m
        annotations:
          summary: "{{ $value }} projects or jobs have a failure of type {{ $labels.kind }}. See the Jobs page for details."
      - alert: VolantConfigReloadFailed
        expr: volant_server_config_last_reload_successful == 0
        for: 5m
        annotations:
          summary: "The server could not reload server.yml and is using the last valid settings. See its log for the error."
      - alert: VolantNoticesLost
        expr: volant_server_notices_undelivered > 0
        annotations:
          summary: "{{ $value }} notifications were not delivered. See the Notifications page for details."
