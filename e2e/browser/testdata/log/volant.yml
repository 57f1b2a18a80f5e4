jobs:
  site: {playbook: site.yml, inventory: hosts}
  broken: {playbook: broken.yml, inventory: hosts}
