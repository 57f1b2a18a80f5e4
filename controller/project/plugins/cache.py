

class Facts:
    """A cache plugin, which keeps the facts of hosts between runs."""

    def __init__(self, name):
        self.plugin = loading.cache_loader.get(name)
        if self.plugin is None:
            raise AnsibleError('Unable to load the facts cache plugin %r.' % name)

    def serve(self, frame):
        host = frame['host']
        if frame['do'] == 'set':
            facts = decode(frame['facts'])
            for name in facts.keys() & frame['origins'].keys():
                facts[name] = core.with_origin(facts[name], *frame['origins'][name])
            self.plugin.set(host, facts)
        elif frame['do'] == 'delete':
            with contextlib.suppress(KeyError):
                self.plugin.delete(host)
        else:
            with contextlib.suppress(KeyError):
                facts = self.plugin.get(host)
                named = facts.items() if isinstance(facts, abc.Mapping) else ()
                return {'facts': facts, 'origins': {k: position(v) for k, v in named if isinstance(v, str) and core.origin(v)}}
