# The manual as a site; make docs builds it. Every page must be in nav.
site_name: Volant
use_directory_urls: false # so that the pages also work as files
hooks: [scripts/site/hooks.py]
extra_css: [assets/manual.css]
theme:
  name: material
  custom_dir: scripts/site/theme
  font: false
  favicon: assets/icon.svg
  palette: {primary: black}
  features: [navigation.tabs, navigation.sections, navigation.prune, navigation.footer, content.code.copy]
plugins:
  - search:
      separator: '[\s\-,:?=\[\]()"/]+'
      pipeline: [trimmer, stopWordFilter]
markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # as on GitHub
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
nav:
  - Start:
      - index.md
      - install.md
      - tutorial.md
      - concepts.md
      - upgrade.md
      - troubleshooting.md
  - Guides:
      - Make your playbooks faster:
          - moving-from-ansible.md
          - hosts.md
          - production.md
      - Change production safely:
          - plans.md
          - undo.md
          - lockout.md
      - Run a fleet:
          - server.md
          - jobs.md
          - projects.md
          - drift.md
          - rollouts.md
      - Work with other tools:
          - tools.md
          - lock.md
          - metrics.md
          - api.md
          - moving-from-awx.md
      - Do more with jobs:
          - approvals.md
          - patching.md
          - outbound-agents.md
          - converge.md
          - alerts.md
      - Operate the server:
          - access.md
          - recovery.md
          - database.md
          - kubernetes.md
  - Reference:
      - General:
          - reference/commands.md
          - reference/settings.md
          - reference/controller.md
          - reference/hosts.md
          - reference/ssh.md
          - reference/security.md
          - reference/performance.md
      - Command line:
          - reference/plans.md
          - reference/undo.md
          - reference/lockout.md
          - reference/health.md
          - reference/ask.md
          - reference/patch.md
          - reference/doctor.md
          - reference/check.md
          - reference/compare.md
          - reference/explain.md
          - reference/lock.md
          - reference/record.md
          - reference/output.md
          - reference/events.md
      - Ansible:
          - reference/compatibility.md
          - reference/ansible-core-versions.md
          - reference/plugins.md
          - reference/templates.md
      - Jobs:
          - reference/volant-yml.md
          - reference/jobs.md
          - reference/projects.md
          - reference/secrets.md
          - reference/schedules.md
          - reference/approvals.md
          - reference/rollouts.md
          - reference/revisions.md
          - reference/steps.md
          - reference/drift.md
          - reference/watch.md
          - reference/remediation.md
          - reference/automatic-runs.md
          - reference/converge.md
          - reference/inputs.md
          - reference/updates.md
          - reference/notifications.md
          - reference/awx.md
      - Server:
          - reference/server.md
          - reference/server-yml.md
          - reference/client.md
          - reference/api.md
          - reference/container.md
          - reference/access.md
          - reference/single-sign-on.md
          - reference/outbound-agents.md
          - reference/database.md
          - reference/servers.md
          - reference/recovery.md
      - Monitoring:
          - reference/metrics.md
          - reference/runbook.md
          - reference/profile.md
          - reference/alerts.md
  - Changelog: project/CHANGELOG.md
  - Development:
      - project/CONTRIBUTING.md
      - project/SECURITY.md
      - Design:
          - develop/architecture.md
          - develop/tour.md
          - develop/dependencies.md
          - develop/server.md
          - develop/protocol.md
          - develop/record-format.md
          - develop/stored-formats.md
          - develop/output-formats.md
          - develop/plugin-api.md
          - develop/compare.md
          - develop/plans.md
          - develop/undo.md
          - develop/native-modules.md
          - develop/core-settings.md
          - develop/core-switches.md
          - develop/performance.md
          - develop/fast-paths.md
      - Tests and measurements:
          - develop/programs.md
          - develop/test-coverage.md
          - develop/conformance.md
          - develop/benchmarks.md
          - project/bench/survey/README.md
          - project/bench/public/README.md
      - Checklists:
          - develop/new-module.md
          - develop/new-action.md
          - develop/new-filter.md
          - develop/new-setting.md
          - develop/new-metric.md
          - develop/new-core-version.md
      - Decisions:
          - adr/0001-own-template-language.md
          - adr/0002-provenance.md
          - adr/0003-python-plugins.md
          - adr/0004-run-journal.md
          - adr/0005-own-encoding.md
          - adr/0006-one-processor.md
          - adr/0007-ssh-decides.md
          - adr/0008-agent-packages.md
          - adr/0009-tasks-and-strategies.md
          - adr/0010-reading-ahead.md
          - adr/0011-ssh-clients.md
          - adr/0012-server.md
          - adr/0013-projects-apart.md
          - adr/0014-several-servers.md
          - adr/0015-links-over-streams.md
          - adr/0016-cheaper-forks.md
          - adr/0017-run-spec.md
          - adr/0018-undo-store.md
          - adr/0019-pipelines.md
          - adr/0020-watching.md
          - adr/0021-undo-transaction.md
          - adr/0022-inputs.md
          - adr/0023-automatic-runs.md
