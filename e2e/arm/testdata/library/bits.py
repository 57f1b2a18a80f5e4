"""Returns the pointer size of the interpreter."""

import struct

from ansible.module_utils.basic import AnsibleModule

AnsibleModule({}).exit_json(bits=8 * struct.calcsize("P"))
