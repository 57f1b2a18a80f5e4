class Entity:
    """A host or group of the inventory: what is more than its name is fetched when a plugin reads it."""

    def __init__(self, family, state):  # not those of Host and Group, which make everything
        self.__dict__.update(state)
        self._family = family

    def __getattr__(self, name):
        if name.startswith('_'):
            raise AttributeError(name)
        self._family.fill(self)
        try:
            return self.__dict__[name]
        except KeyError:
            raise AttributeError(name) from None


class Family:
    """The hosts and groups that one call has seen."""

    def __init__(self, channel, kinds):
        self.channel, self.kinds, self.known = channel, kinds, {}

    def one(self, kind, name):
        if (kind, name) not in self.known:
            self.known[kind, name] = self.kinds[kind](self, core.entity_state(kind, name))
        return self.known[kind, name]

    def fill(self, entity):
        kind = 'host' if isinstance(entity, self.kinds['host']) else 'group'
        got = self.channel.ask('entity', kind=kind, name=entity.name)
        for name, members in got.pop('members').items():
            got[name] = [self.one('host' if name == 'hosts' else 'group', m) for m in members]
        for name, v in got.items():
            entity.__dict__.setdefault(name, v)


def places(variables):
    """Where the names of variables were written, of those that know it."""
    if not isinstance(variables, dict):
        return {}
    return {str(k): p for k, p in ((k, position(k)) for k in variables) if p[0]}


class Variables:
    """Vars plugins: ansible-core says which of them run, and in which order."""

    def __init__(self, channel, loader):
        from ansible.inventory.group import Group
        from ansible.inventory.host import Host
        self.channel, self.loader = channel, loader
        self.kinds = {'host': type('Host', (Entity, Host), {}), 'group': type('Group', (Entity, Group), {})}

    @staticmethod
    def built_in(plugin):
        """Where host_group_vars has its turn, the controller reads the files."""
        return type(plugin).__module__ == 'ansible.plugins.vars.host_group_vars'

    def read(self, frame):
        self.loader.set_basedir(frame['basedir'])
        family = Family(self.channel, self.kinds)
        entities = [family.one(frame['kind'], n) for n in frame['names']]
        results = core.run_vars_plugins(self.loader, frame['path'], entities, frame['stage'], self.built_in)
        return Encoded([None if r is None else {'vars': encode(r, keep=written), 'places': places(r)} for r in results])


