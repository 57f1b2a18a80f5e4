

# Become plugins: the plugin builds its command line here, and the agent runs that line.

PASSWORD_STAND_IN = 'VOLANT_BECOME_PASSWORD'


def become_variables(helper: Helper, frame: dict) -> list | None:
    """The variables that a plugin's options read; None if there is no such plugin."""
    plugin = loading.become_loader.get(frame['name'])
    if plugin is None:
        return None
    return sorted({'ansible_shell_executable', *settings.config.get_plugin_vars('become', plugin._load_name)})


def become_command(helper: Helper, frame: dict) -> dict:
    """The command line of a plugin, and how its output is understood."""
    core.fix_become_id('volant')  # equal options give an equal line, so workers stay warm

    variables, keywords = decode(frame['args'])
    plugin = loading.become_loader.get(frame['name'])
    plugin.set_options(task_keys=keywords, var_options=variables)
    password = plugin.get_option('become_pass')
    if password:
        plugin.set_option('become_pass', PASSWORD_STAND_IN)
    shell = loading.shell_loader.get('sh')
    shell.executable = variables.get('ansible_shell_executable') or settings.DEFAULT_EXECUTABLE
    line = plugin.build_become_command(frame['command'], shell)
    if frame['program'] not in line:  # the plugin encodes its command
        line = plugin.build_become_command(frame['command'].replace(frame['program'], '/bin/sh'), shell)
    return {
        'name': str(plugin.name), 'user': str(plugin.get_option('become_user') or ''), 'password': as_text(password or ''),
        'line': line, 'unchanged': line == frame['command'], 'shows_password': PASSWORD_STAND_IN in line,
        'terminal': bool(plugin.require_tty), 'prompts': prompt_patterns(plugin) if plugin.expect_prompt() else None,
        'fail': accepted_texts(plugin.check_incorrect_password), 'missing': accepted_texts(plugin.check_missing_password),
    }


def as_text(v: object) -> str:
    return v.decode('utf-8', 'replace') if isinstance(v, bytes) else str(v)


def accepted_texts(check: abc.Callable) -> list:
    """Those texts in a plugin's attributes, options and code that one of its check methods accepts."""
    plugin, code = check.__self__, check.__code__
    sources = [plugin.prompt, plugin.fail, plugin.missing, *core.options(plugin).values(), *code.co_consts]
    sources += [getattr(plugin, name, None) or check.__globals__.get(name) for name in code.co_names]
    items = [i for s in sources for i in (s if isinstance(s, (list, tuple, set, frozenset)) else [s])]
    texts = {as_text(i) for i in items if isinstance(i, (str, bytes))}
    return sorted(t for t in texts if t.strip() and check(t.encode()))


def prompt_patterns(plugin: object) -> list:
    """Regular expressions for what check_password_prompt accepts: the agent cannot call that method."""
    check, patterns = plugin.check_password_prompt, set()

    def note_pattern(frame: object, event: str, function: object) -> None:
        used = getattr(function, '__self__', None)
        if event != 'c_call' or not isinstance(used, re.Pattern) or function.__name__ not in ('match', 'fullmatch', 'search'):
            return
        caller = frame.f_back if frame.f_globals is vars(re) else frame
        if caller.f_globals.get('__name__') in {c.__module__ for c in type(plugin).__mro__}:
            start = '' if function.__name__ == 'search' else '^'
            patterns.add('%s(?%s:%s)' % (start, 'i' if used.flags & re.I else '', as_text(used.pattern)))

    sys.setprofile(note_pattern)
    try:
        check(b'-')
    finally:
        sys.setprofile(None)
    for text in accepted_texts(check):
        start = '' if check(b'- ' + text.encode()) else r'^[ \t\r]*'
        patterns.add('%s(?%s:%s)' % (start, 'i' if check(text.swapcase().encode()) else '', re.escape(text.strip())))
    return sorted(patterns)


Helper.do_become_variables = become_variables
Helper.do_become = become_command
