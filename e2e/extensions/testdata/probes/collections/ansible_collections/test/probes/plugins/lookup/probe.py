"""Prints what a lookup is given. With `raises` it raises an exception instead, and with `returns` it returns that."""

from ansible.plugins.lookup import LookupBase

from ..plugin_utils.probing import probe, throw


class LookupModule(LookupBase):
    def run(self, terms, variables=None, **options):
        throw(options.get("raises"))
        if "returns" in options:
            return options["returns"]
        host = variables["inventory_hostname"]
        things = {"loader": self._loader, "templar": self._templar, "task_vars": variables}
        probe("lookup", f"{terms[0]} on {host}", hostvars=lambda: variables["hostvars"][host], **things)
        return terms
