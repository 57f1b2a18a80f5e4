defaults: {playbook: site.yml, inventory: [lab, hosts], approve: leads, prompts: {version: {required: true}}}
jobs:
  release:
    plan_private_diffs: true
    rollout: {waves: [1, {approve: leads}, 100%], by: zone}
  hotfix:
    plan: true
    limit: web1
