"""A project of the benchmark: its project.toml, and the temporary copy of its checkout."""
import dataclasses
import os
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from pathlib import Path

import yaml

CORE = os.environ.get('CORE', '')  # An older series of ansible-core, which selects the old commits.


class UsageError(Exception):
    """A variable, a checkout or a project.toml is invalid."""


@dataclasses.dataclass
class Project:
    """The keys of project.toml, which README.md describes, and the name of its directory."""

    name: str
    title: str
    repository: str
    commit: str
    variable: str
    old_commit: str = ''
    collection: str = ''
    collection_directory: str = '.'
    roles: str = ''
    directory: str = '{project}'
    arguments: list[str] = dataclasses.field(default_factory=lambda: ['{project}/playbook.yml'])
    environment: dict[str, str] = dataclasses.field(default_factory=dict)
    leave_out: dict[str, list[str]] = dataclasses.field(default_factory=dict)
    old_leave_out: dict[str, list[str]] = dataclasses.field(default_factory=dict)

    def __post_init__(self) -> None:
        if CORE:
            self.commit, self.leave_out = self.old_commit, self.leave_out | self.old_leave_out

    def check(self, checkout: Path) -> None:
        """Fails if the checkout is missing, and warns if it is at another commit."""
        if not checkout.is_dir():
            raise UsageError(f'{checkout} is not a directory: expected a checkout of {self.repository} at {self.commit}')
        if self.roles and not (checkout.parent / self.roles).is_dir():
            raise UsageError(f'{checkout.parent / self.roles} is not a directory: expected the roles of bench/public/{self.name}/roles.txt')
        if (checkout / '.git').exists():
            head = subprocess.run(['git', '-C', checkout, 'rev-parse', 'HEAD'], capture_output=True, text=True).stdout.strip()
            if head != self.commit:
                print(f'bench-public: warning: {checkout} is at {head}, expected {self.commit}', file=sys.stderr)

    def copy(self, checkout: Path, work: Path) -> None:
        """Creates work/project, work/checkout with tasks switched off, and work/ansible_collections."""
        shutil.copytree(Path(__file__).parent / self.name, work / 'project')
        for old in work.glob('project/old-*') if CORE else []:
            old.replace(old.with_name(old.name.removeprefix('old-')))
        copy = shutil.copytree(checkout, work / 'checkout', symlinks=True, ignore=shutil.ignore_patterns('.git'))
        if self.roles:
            shutil.copytree(checkout.parent / self.roles, copy / self.roles, ignore=shutil.ignore_patterns('.git'), dirs_exist_ok=True)
        for file, names in self.leave_out.items():
            switch_off(copy / file, names)
        if self.collection:
            link = work.joinpath('ansible_collections', *self.collection.split('.'))
            link.parent.mkdir(parents=True)
            inner = copy / self.collection_directory
            link.symlink_to(inner if inner.is_dir() else copy)  # An installed collection can stand in for the checkout.


def load_projects() -> dict[str, Project]:
    """Returns all projects by name, or with CORE those that have an old commit."""
    projects = {}
    for file in sorted(Path(__file__).parent.glob('*/project.toml')):
        try:
            projects[file.parent.name] = Project(name=file.parent.name, **tomllib.loads(file.read_text()))
        except (TypeError, tomllib.TOMLDecodeError) as error:
            raise UsageError(f'{file}: {error}') from error
    return {name: project for name, project in projects.items() if project.commit}


def tasks(node: yaml.Node) -> Iterator[yaml.MappingNode]:
    """Yields the plays, roles, blocks and tasks of a list."""
    for item in node.value if isinstance(node, yaml.SequenceNode) else []:
        if isinstance(item, yaml.MappingNode):
            yield item
            for key, value in item.value:
                if key.value in ('block', 'rescue', 'always', 'pre_tasks', 'roles', 'tasks', 'post_tasks', 'handlers'):
                    yield from tasks(value)


def switch_off(file: Path, names: list[str]) -> None:
    """Gives the tasks and blocks with these names the condition false."""
    if not file.is_file():
        raise UsageError(f'leave_out: {file} does not exist')
    document = yaml.compose(file.read_text())
    missing = set(names)
    for task in tasks(document):
        name = next((value.value for key, value in task.value if key.value == 'name'), None)
        if name in names:
            missing.discard(name)
            task.value = [pair for pair in task.value if pair[0].value != 'when'] + yaml.compose('when: false').value
    if missing:
        raise UsageError(f'leave_out: {file} has no task named {sorted(missing)}')
    file.write_text(yaml.serialize(document, allow_unicode=True, width=1 << 20))
