"""Prints the settings, plugin options, variables and keywords of the installed ansible-core as JSON."""

import json

from ansible import constants
from ansible.playbook.block import Block
from ansible.playbook.handler import Handler
from ansible.playbook.loop_control import LoopControl
from ansible.playbook.play import Play
from ansible.plugins import loader


def rows(kind, plugin, definitions):
    for name, d in definitions.items():
        yield {
            "Kind": kind,
            "Plugin": plugin,
            "Name": name,
            "Vars": [v["name"] for v in d.get("vars") or []],
            "Env": [e["name"] for e in d.get("env") or []],
            "Ini": [{"Section": i["section"], "Key": i["key"]} for i in d.get("ini") or []],
        }


loader.init_plugin_loader()
options = list(rows("", "", constants.config.get_configuration_definitions()))
for kind in ("shell", "connection", "become"):
    for plugin in getattr(loader, kind + "_loader").all(class_only=True):
        name = plugin._load_name
        if not name.startswith("_"):
            options += rows(kind, name, constants.config.get_configuration_definitions(kind, name))
magic = [v for names in constants.MAGIC_VARIABLE_MAPPING.values() for v in names]
keywords = {a.alias or n for c in (Play, Block, Handler, LoopControl) for n, a in c.fattributes.items() if not a.private}
print(json.dumps({"Options": options, "Magic": magic, "Keywords": sorted(keywords)}))
