# What nfpm makes .deb and .rpm packages of. scripts/dist.sh runs it in the tree that scripts/install.sh made for one architecture.
name: volant
arch: ${ARCH}
version: ${PACKAGE_VERSION}
version_schema: none
maintainer: The Volant project
vendor: The Volant project
license: GPL-3.0-or-later
section: admin
priority: optional
description: |
  Runs Ansible playbooks through resident agents.
  Volant runs the Ansible playbooks, roles and inventories people already have,
  unchanged, on large fleets. SSH installs an agent on each host, and modules run
  there natively or in a warm Python. It uses the ansible-core that is installed,
  or brings its own with "volant setup".
recommends:
  - git
  - git-lfs
  - openssh-client
suggests:
  - ansible-core
overrides:
  rpm:
    recommends:
      - git
      - git-lfs
      - openssh-clients
rpm:
  group: System Environment/Base
  summary: Runs Ansible playbooks through resident agents
  buildhost: localhost
  compression: gzip
  signature: {key_file: "${SIGNING_KEY}"}
deb:
  compression: gzip
  signature: {key_file: "${SIGNING_KEY}"}
scripts:
  postinstall: postinstall.sh
  preremove: preremove.sh
  postremove: postremove.sh
contents:
  - {src: usr/bin/volant, dst: /usr/bin/volant}
  - {src: volant, dst: /usr/bin/volant-agent, type: symlink}
  - {src: usr/share/man/man1/*, dst: /usr/share/man/man1/}
  - {src: usr/share/man/man8/*, dst: /usr/share/man/man8/}
  - {src: usr/share/bash-completion/completions/volant, dst: /usr/share/bash-completion/completions/volant}
  - {src: usr/share/fish/vendor_completions.d/volant.fish, dst: /usr/share/fish/vendor_completions.d/volant.fish}
  - {src: usr/share/zsh/site-functions/_volant, dst: /usr/share/zsh/vendor-completions/_volant, packager: deb}
  - {src: usr/share/zsh/site-functions/_volant, dst: /usr/share/zsh/site-functions/_volant, packager: rpm}
  - {src: usr/lib/systemd/system/volant.service, dst: /usr/lib/systemd/system/volant.service}
  - {src: usr/lib/sysusers.d/volant.conf, dst: /usr/lib/sysusers.d/volant.conf}
  - {src: usr/share/doc/volant, dst: /usr/share/doc/volant, type: tree}
