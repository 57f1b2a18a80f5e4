import sys

from ansible.plugins.inventory import BaseInventoryPlugin


class InventoryModule(BaseInventoryPlugin):
    NAME = "kinds_inventory"

    def parse(self, inventory, loader, path, cache=True):
        super().parse(inventory, loader, path, cache)
        with open(path) as lines:
            for name, connection in map(str.split, lines):
                inventory.add_host(name)
                inventory.set_variable(name, "ansible_connection", connection)
                inventory.set_variable(name, "ansible_python_interpreter", sys.executable)
