import os

from ansible.module_utils.basic import AnsibleModule

module = AnsibleModule({})
module.exit_json(env=dict(os.environ), tmpdir=module.tmpdir)
