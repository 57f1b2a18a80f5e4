"""Prints what an inventory plugin is given. With `raises` in its source, it adds a host and raises an exception."""

import os

from ansible.plugins.inventory import BaseInventoryPlugin

from ..plugin_utils.probing import probe, throw

DOCUMENTATION = """
name: probe
short_description: Prints what an inventory plugin is given
options:
  plugin: {description: The name of this plugin.}
  raises: {description: The exception to raise.}
"""


class InventoryModule(BaseInventoryPlugin):
    NAME = "test.probes.probe"

    def parse(self, inventory, loader, path, cache=True):
        super().parse(inventory, loader, path, cache)
        self._read_config_data(path)
        if name := self.get_option("raises"):
            inventory.add_host("before_" + name)
            throw(name)
        inventory.add_host("added")
        inventory.add_group("probed")
        things = {"host": lambda: inventory.get_host("near"), "group": lambda: inventory.groups["targets"]}
        probe("inventory", os.path.basename(path), inventory=inventory, loader=loader, templar=self.templar, **things)
