#!/usr/bin/python
import time

from ansible.module_utils.basic import AnsibleModule

module = AnsibleModule({})
module.run_command(['timeout', '0.2', 'sleep', '9'])
time.sleep(0.1)
module.exit_json()
