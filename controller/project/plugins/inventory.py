import io

HOSTS_IN_FRAME = 100


def position(v):
    origin = core.origin(v)
    if origin is None:
        return ['', 0, 0]
    return [origin.path or origin.description or '', origin.line_num or 0, origin.col_num or 0]


def written(v):
    """Encodes text that may be rendered, and what stays encrypted, as such."""
    if isinstance(v, core.Encrypted):
        return tagged('vault', core.ciphertext(v))
    if isinstance(v, str) and core.is_trusted(v):
        return tagged('template', [str.__str__(v)] + position(v))
    return None


def fresh(now, before):
    """The variables that are not those from before."""
    return {k: v for k, v in now.items() if k not in before or before[k] is not v}


def entity(name, variables):
    """A host or group with its new variables, and where their names were written."""
    places = {k: position(k) for k in variables if type(k) is not str and isinstance(k, str)}
    return {'name': str(name), 'vars': variables, 'places': places}


class ErrorOutput(io.RawIOBase):
    """Standard error that the controller shows, in order with the warnings."""

    def __init__(self, channel):
        self.channel = channel

    def writable(self):
        return True

    def write(self, data):
        if self.channel is None:  # a logger has kept it after the call
            return os.write(2, data)
        self.channel.send({'note': 'stderr', 'msg': bytes(data).decode(errors='replace')})
        return len(data)


@contextlib.contextmanager
def as_main_process(channel, out):
    """Runs a plugin as ansible-core's main process does, and notes in out how it has failed."""
    raw = ErrorOutput(channel)
    stream = io.TextIOWrapper(io.BufferedWriter(raw), 'utf-8', 'backslashreplace', line_buffering=True)
    try:
        with contextlib.redirect_stderr(stream):
            yield
    except Gone:
        raise
    except SystemExit as ex:
        code = ex.code
        if code is not None and not isinstance(code, int):
            print(code, file=stream)
            code = 1
        out['exit'] = (code or 0) & 0xff
    except AnsibleError as ex:
        out['failed'] = report(ex)
    except Exception as ex:
        wrapper = AnsibleError(str(ex))
        wrapper.__cause__ = ex
        out['failed'] = report(wrapper)
    finally:
        stream.flush()
        raw.channel = None


def earlier_host_class(channel):
    """The class of a host from an earlier source. Few plugins read its variables, so they are fetched then."""
    from ansible.inventory import host

    class Host(host.Host):
        def __init__(self, name, index):
            super().__init__(name)
            del self.vars
            self.index, self.first_vars = index, {}

        def __getattr__(self, name):
            if name != 'vars':
                raise AttributeError(name)
            self.vars = channel.ask('host', index=self.index)
            self.first_vars = dict(self.vars)
            return self.vars

    return Host


class Sources:
    """Inventory plugins: each reads a source and adds to what is there."""

    def __init__(self, channel):
        from ansible.inventory.data import InventoryData
        self.channel, self.data, self.host = channel, InventoryData, earlier_host_class(channel)
        self.plugins = {}  # found by wants, wanted by read

    def wants(self, helper, frame):
        out = {'name': '', 'wants': False}
        with as_main_process(self.channel, out):
            plugin = self.plugins[frame['name']] = loading.inventory_loader.get(frame['name'])
            if plugin is not None:
                out['name'] = getattr(plugin, '_load_name', None) or frame['name']
                out['wants'] = bool(plugin.verify_file(frame['source']))
        return out

    def read(self, helper, frame):
        name, source = frame['name'], frame['source']
        plugin = self.plugins.pop(name, None) or loading.inventory_loader.get(name)
        if plugin is None:
            raise AnsibleError('The inventory plugin %r was not found.' % name)
        loader = helper.files()
        core.set_extra_vars(decode(frame['extra']))
        data, groups = self.fill(frame['have'])
        data.current_source = source
        data.processed_sources = list(frame['processed'])
        target = core.inventory_for(plugin, data, '<inventory plugin %r with source %r>' % (getattr(plugin, '_load_name', name), source))

        out = {}
        with as_main_process(self.channel, out):  # what the plugin has added until it fails stays
            plugin.parse(target, loader, source, cache=frame['cache'])
            # A plugin has no cache unless it derives from Cacheable and its cache option is on.
            with contextlib.suppress(AttributeError):
                plugin.update_cache_if_changed()

        self.send_hosts(data)
        out['groups'] = self.added_groups(data, groups)
        out['gone'] = [name for name in frame['have']['hosts'] if name not in data.hosts]
        return Encoded(encode(out, keep=written))

    def fill(self, have):
        """What is there already, and a note of its groups to tell what is added."""
        data = self.data()
        for index, name in enumerate(have['hosts']):
            h = data.hosts[name] = self.host(name, index)
            if data.localhost is None and name in ('localhost', '127.0.0.1', '::1'):
                data.localhost = h
        for g in have['groups']:
            data.add_group(g['name'])
        groups = {}
        for g in have['groups']:
            group = data.groups[g['name']]
            group.vars = decode(g['vars'])
            group.priority = g['priority']
            for member in g['children'] + g['hosts']:
                data.add_child(group.name, member)
            groups[group.name] = (dict(group.vars), set(g['children']), set(g['hosts']), group.priority)
        return data, groups

    def send_hosts(self, data):
        """Sends the new hosts, and those with new variables."""
        hosts = []
        for name, h in data.hosts.items():
            if not isinstance(h, self.host):
                hosts.append(entity(name, h.vars))
            elif variables := fresh(vars(h).get('vars', {}), h.first_vars):
                hosts.append(entity(name, variables))
        for start in range(0, len(hosts), HOSTS_IN_FRAME):
            self.channel.send({'note': 'hosts', 'hosts': encode(hosts[start:start + HOSTS_IN_FRAME], keep=written)})

    @staticmethod
    def added_groups(data, groups):
        out = []
        for name, g in data.groups.items():
            variables, children, members, priority = groups.get(name, ({}, set(), set(), None))
            more = {
                **entity(name, fresh(g.vars, variables)), 'priority': g.priority,
                'children': [str(c.name) for c in g.child_groups if c.name not in children],
                'hosts': [str(h.name) for h in g.hosts if h.name not in members],
            }
            if name not in groups or more['vars'] or more['children'] or more['hosts'] or g.priority != priority:
                out.append(more)
        return out
