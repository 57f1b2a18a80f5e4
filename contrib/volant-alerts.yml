# Prometheus alerting rules for Volant's metrics (docs/metrics.md). Add this file to rule_files in prometheus.yml.
# The runbook links lead to a server's manual. While no server is up, they lead to the installed files.
groups:
  - name: volant
    rules:
      - alert: VolantRunFailed
        expr: volant_run_success{check="false", playbook!="ad hoc"} == 0
        labels: {severity: warning}
        annotations:
          summary: "The last run of {{ $labels.playbook }} failed. For details, run on the controller: volant runs show last"
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantrunfailed'
      # List your scheduled playbooks here and in VolantRunMissing.
      - alert: VolantNoSuccess
        expr: time() - volant_run_last_success_timestamp_seconds{check="false", playbook=~"site.yml|backup.yml"} > 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.playbook }} has not succeeded for 26 hours."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantnosuccess'
      # Remembers the playbooks that have had metrics. It reads its own result, which lasts through a day without Prometheus.
      - record: playbook:volant_run_success:known
        expr: group by (playbook, check) (volant_run_success{check="false"}) or last_over_time(playbook:volant_run_success:known[1d])
      - alert: VolantRunMissing
        expr: playbook:volant_run_success:known{playbook=~"site.yml|backup.yml"} unless on (playbook, check) volant_run_success
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The metrics file of {{ $labels.playbook }} is missing."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantrunmissing'
      - alert: VolantHostsUnreachable
        expr: volant_run_hosts{status="unreachable"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} hosts were unreachable for {{ $labels.playbook }}."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volanthostsunreachable'
      - alert: VolantDrift
        expr: volant_run_changed_tasks{check="true"} > 0
        labels: {severity: info}
        annotations:
          summary: "Hosts have drifted from {{ $labels.playbook }}: a check run found {{ $value }} changes."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantdrift'
      - alert: VolantRunWithoutHosts
        expr: sum without (status) (volant_run_hosts) == 0 and volant_run_success == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.playbook }} succeeded but matched no hosts."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantrunwithouthosts'
      - alert: TextfileBroken
        expr: node_textfile_scrape_error == 1
        labels: {severity: warning}
        annotations:
          summary: "node_exporter cannot read a file in its textfile directory."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#textfilebroken'
  # These rules require Prometheus to scrape /metrics of volant serve.
  - name: volant-server
    rules:
      - alert: VolantServerExpires
        expr: volant_server_expires_timestamp_seconds - time() < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "Has expired or expires within a week: {{ $labels.what }}."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantserverexpires'
      - alert: VolantScrapeTokenRefused
        expr: volant_server_scrape_token_refused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The server refuses the token of Prometheus, so the metrics and alerts of jobs are missing."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantscrapetokenrefused'
      - alert: VolantAlertWebhookRefused
        expr: increase(volant_server_alert_webhooks_refused_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The server refuses notifications from Alertmanager, so alerts start no jobs."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantalertwebhookrefused'
      - alert: VolantServerBehind
        expr: volant_server_index_delay_seconds > 600
        labels: {severity: warning}
        annotations:
          summary: "The server has not indexed the latest runs. Check its disk space and journalctl -u volant."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantserverbehind'
      - alert: VolantDatabaseDown
        expr: volant_server_database_up == 0
        labels: {severity: critical}
        annotations:
          summary: "The database is unavailable or damaged, so the server cannot start runs. See journalctl -u volant."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantdatabasedown'
      - alert: VolantSecretsUnreadable
        expr: volant_server_credentials_readable == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The server cannot read its secrets, so the jobs that use them fail. See journalctl -u volant."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantsecretsunreadable'
      # Remembers a server for as long as its scrapes fail, or no server at all responds.
      - record: instance:volant_server_info:known
        expr: >-
          group without (version) (volant_server_info)
          or last_over_time(instance:volant_server_info:known[1d]) and on (job, instance) up == 0
          or last_over_time(instance:volant_server_info:known[1d]) and on () absent(volant_server_info)
      # The second part covers a server that has never responded, if the scrape job is named volant.
      - alert: VolantServerGone
        expr: instance:volant_server_info:known unless on (job, instance) volant_server_info or up{job="volant"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The server on {{ $labels.instance }} is down. Its scheduled jobs are not running."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantservergone'
      - alert: VolantScheduleLate
        expr: volant_server_schedule_delay_seconds > 60
        labels: {severity: critical}
        annotations:
          summary: "Scheduled runs are overdue by {{ $value | humanizeDuration }}. See journalctl -u volant."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantschedulelate'
      - alert: VolantServerPaused
        expr: volant_server_paused == 1
        for: 12h
        labels: {severity: warning}
        annotations:
          summary: "All runs are paused. The Jobs page shows who paused them and why."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantserverpaused'
      # Requests that wait for a pause to end, a maintenance window or their plan do not count.
      # With a token, the metrics volant_server_job_* name the job, here and in the next rule.
      - alert: VolantQueueStalled
        expr: volant_server_queue_delay_seconds > 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A request has been queued for {{ $value | humanizeDuration }}. The Requests page shows what it waits for."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantqueuestalled'
      - alert: VolantApprovalPending
        expr: volant_server_pending_approval_oldest_age_seconds > 24 * 3600
        labels: {severity: info}
        annotations:
          summary: "A request or pipeline has been awaiting approval for {{ $value | humanizeDuration }}. See the Fleet page."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantapprovalpending'
      # With a token, volant_server_job_pipelines names the job.
      - alert: VolantPipelineStalled
        expr: volant_server_pipelines{state=~"paused|halted"} > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} pipelines are {{ $labels.state }}, and other runs of their jobs wait. See the Pipelines page."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantpipelinestalled'
      # Requires a token, because the metric contains job names.
      - alert: VolantJobNotSucceeded
        expr: volant_server_job_missed_times >= 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.volant_job }} has not succeeded in its last {{ $value }} scheduled runs."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantjobnotsucceeded'
      # Silenced findings are excluded.
      - alert: VolantHostsDrifted
        expr: volant_server_finding_hosts{state="drifted"} > 0
        for: 30m
        labels: {severity: info}
        annotations:
          summary: "{{ $value }} hosts have drifted from their playbooks."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volanthostsdrifted'
      - alert: VolantHostsFailing
        expr: volant_server_finding_hosts{state="failing"} > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Playbooks fail on {{ $value }} hosts."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volanthostsfailing'
      - alert: VolantHostsSilent
        expr: volant_server_finding_hosts{state="silent"} > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} hosts are unreachable."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volanthostssilent'
      # Hosts that are offline, held or outside a maintenance window do not count.
      # With a token, the metrics volant_server_job_convergence_* name the job, here and in the next two rules.
      - alert: VolantConvergenceSlow
        expr: volant_server_convergence_delay_seconds > 15 * 60
        labels: {severity: warning}
        annotations:
          summary: "A host has been waiting for {{ $value | humanizeDuration }} to get the released revision. See the Fleet page."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantconvergenceslow'
      - alert: VolantConvergenceFailing
        expr: volant_server_convergence_hosts{state="failed"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The released revision has failed on {{ $value }} hosts. See the Fleet page."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantconvergencefailing'
      - alert: VolantConvergenceStopped
        expr: volant_server_convergence_stops > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} jobs configure no new hosts after repeated failures. Resume them on the Fleet page."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantconvergencestopped'
      - alert: VolantRejectedRevision
        expr: volant_server_rejected_revision_hosts > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} hosts run a rejected revision. Roll the job back, or release a correction."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantrejectedrevision'
      # With a token, volant_server_job_security_update_oldest_age_seconds and volant_server_job_update_hosts name the job.
      - alert: VolantSecurityUpdateOverdue
        expr: volant_server_security_update_oldest_age_seconds > 7 * 24 * 3600
        labels: {severity: warning}
        annotations:
          summary: "A host has lacked a security update for {{ $value | humanizeDuration }}. See the Updates page."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantsecurityupdateoverdue'
      - alert: VolantUpdatesUnknown
        expr: volant_server_update_hosts{status="unknown"} > 0
        for: 6h
        labels: {severity: info}
        annotations:
          summary: "It is unknown whether {{ $value }} hosts need updates or restarts. See the Updates page."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantupdatesunknown'
      # With a token, volant_server_failure_info names the project and the job.
      - alert: VolantProjectFailure
        expr: volant_server_failures > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} projects or jobs have a failure of type {{ $labels.kind }}. See the Jobs page for details."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantprojectfailure'
      - alert: VolantConfigReloadFailed
        expr: volant_server_config_last_reload_successful == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The server could not reload server.yml and is using the last valid settings. See its log for the error."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantconfigreloadfailed'
      - alert: VolantNoticesLost
        expr: volant_server_notices_undelivered > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} notifications were not delivered. See the Notifications page for details."
          runbook_url: '{{ with query "volant_server_runbook_info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/volant/html/reference/runbook.html{{ end }}#volantnoticeslost'
