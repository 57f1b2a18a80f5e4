"""Checks what the survey finds. Run with python3 scripts/test_plugin_survey.py."""

import ast
import tempfile
import unittest
from pathlib import Path

from plugin_survey import KINDS, Survey, missing, survey


def reads(kind, *lines):
    return Survey(kind, ast.parse("\n".join(lines))).reads()


class SurveyTest(unittest.TestCase):
    def test_follows_attributes_and_variables(self):
        found = reads("action", "def run(self):", " role = self._task._role", " return role._role_path, self.other.name")
        self.assertEqual(found, {"task._role", "role._role_path"})

    def test_follows_fields_that_a_later_method_sets(self):
        found = reads("callback", "def end(self): return self.current.hosts", "def start(self, play): self.current = play")
        self.assertEqual(found, {"play.hosts"})

    def test_variables_belong_to_their_function(self):
        self.assertEqual(reads("callback", "def a(self, result): t = result._task", "def b(self, t): t.name"), {"result._task"})

    def test_finds_getattr_keys_and_options(self):
        found = reads(
            "action",
            "def run(self, task_vars):",
            " getattr(self._connection, 'socket_path'), self._connection._shell.get_option('remote_tmp')",
            " task_vars['hostvars'][name].get('ansible_host'), context.CLIARGS['check']",
        )
        want = {"connection.socket_path", "shell(remote_tmp)", "task_vars[hostvars]", "hostvars[ansible_host]", "CLIARGS[check]"}
        self.assertEqual(found, want | {"connection._shell", "shell.get_option"})

    def test_follows_loops(self):
        found = reads("callback", "def start(self, playbook): return [p.name for p in playbook.get_plays()]")
        self.assertEqual(found, {"playbook.get_plays", "play.name"})

    def test_ignores_what_is_written(self):
        self.assertEqual(reads("action", "def run(self, task_vars): self._task.poll = task_vars['a'] = 1"), set())

    def test_follows_imports_and_reports_what_a_list_lacks(self):
        with tempfile.TemporaryDirectory() as site:
            plugins = Path(site, "ansible_collections/a/b/plugins")
            files = {f"{kind}/p.py": "" for kind in KINDS}
            files["action/p.py"] = "from ..plugin_utils.base import Base\ndef run(self): self._task.args"
            files["plugin_utils/base.py"] = "def run(self): self._task.poll"
            for name, text in files.items():
                (plugins / name).parent.mkdir(parents=True)
                (plugins / name).write_text(text)
            lacking = missing(survey(Path(site)), "action task.args  # listed\ncallback task.poll\n")
        self.assertEqual(lacking, {"action task.poll": ["a/b/plugins/plugin_utils/base.py"]})

    def test_fails_without_plugins(self):
        with tempfile.TemporaryDirectory() as site, self.assertRaises(SystemExit):
            survey(Path(site))


if __name__ == "__main__":
    unittest.main()
