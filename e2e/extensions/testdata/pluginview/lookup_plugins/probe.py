from ansible._internal._datatag._tags import TrustedAsTemplate, VaultedValue
from ansible.plugins.lookup import LookupBase


class LookupModule(LookupBase):
    calls = 0

    def run(self, terms, variables=None, **kwargs):
        what, name = terms
        if what == "calls":
            LookupModule.calls += 1
            return [LookupModule.calls]
        if what == "tags":
            return [[[TrustedAsTemplate.is_tagged_on(v), VaultedValue.is_tagged_on(v)] for v in name]]
        if what == "raw":
            return ["{{" in variables[name]]
        if what == "other":
            theirs = dict(variables["hostvars"].raw_get("b"))
            return [self._templar.copy_with_new_env(available_variables=theirs).template(theirs[name])]
        return [self._templar.template(variables[name])]
