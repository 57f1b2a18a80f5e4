"""Compiles the plugins of projects from their source.

Python trusts byte code while the size and the modification time of the source are the same.
"""


def compile_project_plugins() -> None:
    import sys
    from importlib.machinery import SourceFileLoader
    from types import CodeType

    cached_code = SourceFileLoader.get_code

    def get_code(self: SourceFileLoader, fullname: str) -> CodeType | None:
        if fullname.startswith("ansible.plugins.") and not self.path.startswith(sys.modules["ansible"].__path__[0] + "/"):
            return compile(self.get_data(self.path), self.path, "exec", dont_inherit=True)
        return cached_code(self, fullname)

    SourceFileLoader.get_code = get_code  # type: ignore[method-assign, assignment]


compile_project_plugins()
